/** A master: the real store and Raft in two threads, with the control plane on top. */
import { ThreadedRaftNode } from '../../../src/raft/raft-node.ts';
import { ProposalError, type Proposer, type RaftNode } from '../../../src/raft/types.ts';
import { type ApplyResult, createStore } from '../../../src/store/index.ts';
import { Port } from '../../process/port.ts';
import { GrpcServer } from '../runtime/grpc.ts';
import { Host } from '../runtime/host.ts';
import { type ControlPlane, startControlPlane } from './control-plane.ts';
import { RaftHost } from './raft-thread.ts';

export class Master extends Host {
  readonly grpcAddress = `${this.address}:6444`;
  grpc = new GrpcServer();
  raftThread: RaftHost | undefined;
  /** Undefined until the master's process has started its control plane. */
  plane: ControlPlane | undefined;
  /** For each resource, the time until which this master's informers receive no updates. */
  readonly lateUntilMs = new Map<string, number>();

  get isLeader(): boolean {
    return this.plane?.raft.leadership().isLeader === true;
  }

  protected async main(): Promise<void> {
    const { world } = this;
    const raftLane = this.newLane();
    const port = new Port(raftLane, this.lane!, () => 0);
    const origin = world.prng.uint32() * 2 ** 12 + this.id;
    const options = {
      clusterId: 'simulated',
      memberId: this.id,
      members: world.masters.map(({ id, name, address }) => ({ id, name, address: `${address}:6445` })),
      dataDir: '/data',
      listen: { host: '', port: 0 },
      tls: { caFile: '', certFile: '', keyFile: '', peerOrganization: '' },
      heartbeatIntervalMs: 400,
      electionTimeoutMs: [1_000, 2_000] as const,
      snapshotEveryEntries: world.scenario.snapshotEveryEntries,
      keptEntries: 20,
      onFatal: (error: Error) => world.fail(error),
    };
    const { store, stateMachine, attach } = createStore({ quota: { bytes: 1 << 30, heapBytes: 1 << 30 } });
    world.history.follow(store);
    const raft = new ThreadedRaftNode(port.forApi, origin, options, stateMachine, this.logger);
    this.raftThread = new RaftHost(this, raftLane, port, { ...options, origin });
    attach(this.#unreliable(raft));
    await raft.started;
    this.plane = startControlPlane(this, store, raft);
  }

  override kill(): void {
    super.kill();
    this.plane = undefined;
    this.raftThread = undefined;
    this.grpc = new GrpcServer();
  }

  /**
   * Wraps Raft so that, during the `failing-writes` fault, some proposals are refused and others fail with an unknown
   * outcome.
   */
  #unreliable(raft: RaftNode<ApplyResult>): Proposer<ApplyResult> {
    const { prng, nemesis } = this.world;
    return {
      readBarrier: (options) => raft.readBarrier(options),
      leadership: () => raft.leadership(),
      onLeadership: (listener) => raft.onLeadership(listener),
      propose(command, options) {
        if (!prng.chance(nemesis.writeFailureChance)) return raft.propose(command, options);
        const unknown = new ProposalError('unknown', 'simulated timeout');
        const fate = prng.pick(['refused', 'lost', 'committed', 'in flight']);
        if (fate === 'refused') return Promise.reject(new ProposalError('no-leader', 'simulated refusal'));
        if (fate === 'lost') return Promise.reject(unknown);
        const settled = raft.propose(command, options).catch(() => undefined);
        return fate === 'committed' ? settled.then(() => Promise.reject(unknown)) : Promise.reject(unknown);
      },
    };
  }
}
