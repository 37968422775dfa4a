/**
 * One simulated member: a disk and, while it runs, a process with two threads. Both run production code. The API thread
 * runs the store and `ThreadedRaftNode`; for the Raft thread, see raft-host.ts.
 */
import type { Logger } from '../../src/lib/logger.ts';
import { storageErrorReason } from '../../src/raft/log-storage.ts';
import type { KnownEpoch } from '../../src/raft/next-epoch.ts';
import { ThreadedRaftNode } from '../../src/raft/raft-node.ts';
import type { RaftPeer, StateMachine } from '../../src/raft/types.ts';
import { type ApplyResult, type CreatedStore, createStore } from '../../src/store/index.ts';
import type { Store } from '../../src/store/types.ts';
import type { ValueMemoryOptions } from '../../src/store/value-memory.ts';
import { Violation } from '../checkers/violation.ts';
import { Disk } from '../disk/disk.ts';
import { drainMicrotasks } from '../runtime/globals.ts';
import { Lane, type LaneOwner, type SkewedClock } from '../runtime/lane.ts';
import type { World } from '../world.ts';
import { Newcomer } from './newcomer.ts';
import { Port } from './port.ts';
import { RaftHost } from './raft-host.ts';

export const clusterId = 'simulated';
export const dataDir = '/data';

const quiet = () => undefined;
const logger = {
  info: quiet,
  warn: quiet,
  error: quiet,
  fatal: quiet,
  debug: quiet,
  trace: quiet,
} as unknown as Logger;

/** One run of the member's process, from start to crash. */
export interface Life {
  readonly raft: Lane;
  readonly api: Lane;
  readonly thread: RaftHost;
  readonly node: ThreadedRaftNode<ApplyResult>;
  readonly store: Store;
  readonly machine: StateMachine<ApplyResult>;
  /** Whether the member accepts client calls. */
  serving: boolean;
}

export class Member implements LaneOwner {
  readonly id: number;
  readonly world: World;
  disk = new Disk();
  /** The ID of the member's data directory. It is set only in runs in which machines can lose their disks. */
  mark: string | undefined;
  #marks = 0;
  /** Whether the member has permanently lost a disk at least once. */
  lost = false;
  /** The newest epoch that this machine knows. It survives a disk replacement. */
  epoch: KnownEpoch = { epoch: 1 };
  /** The epoch that this member proposes to begin alone. */
  proposed: number | undefined;
  /** Set while a member without data is looking for a cluster, before it starts Raft. */
  newcomer: Newcomer | undefined;
  /** The members in this member's initial configuration. */
  founders: readonly RaftPeer[];
  readonly clock: SkewedClock;
  life: Life | undefined;
  appliedIndex = 0;
  /** The store's revision after the member last restored a snapshot, or 0 if its current process has restored none. */
  restoredRevision = 0;
  /** Whether a nemesis has damaged its disk, in which case the member may refuse to start. */
  damaged = false;
  /** Whether the member has exited permanently, for example after detecting disk damage. */
  retired = false;
  borderDelayMs = 0;
  /** Whether the member joins an existing cluster. */
  joins = false;
  /** Whether the nemesis has already tried to add this member. It does not try twice with the same ID. */
  hasJoined = false;
  #isBlank = false;
  readonly #crashListeners = new Set<() => void>();

  constructor(id: number, world: World, clock: SkewedClock) {
    this.id = id;
    this.world = world;
    this.clock = clock;
    this.founders = world.peers;
    this.mark = world.peers[id - 1]?.disk;
  }

  get peer(): RaftPeer {
    const { id, name, address } = this.world.peerOf(this.id);
    return { id, name, address, ...(this.mark !== undefined && { disk: this.mark }) };
  }

  get running(): boolean {
    return this.life !== undefined;
  }

  get raftSide(): { id: number; world: World; lane: Lane } {
    return { id: this.id, world: this.world, lane: this.life!.raft };
  }

  /** The ID of the disk with which the member runs or last ran Raft, or `none` if its disk is blank. */
  get listening(): string | undefined {
    return this.#isBlank ? 'none' : this.mark;
  }

  /**
   * Starts the process, unless it is already running. A member whose data is from an epoch that has ended exits
   * instead.
   */
  start(): void {
    if (this.running || this.newcomer) return;
    if (this.#isBlank) this.newcomer = new Newcomer(this);
    else if (this.epoch.epoch > 1) this.retire(`its data is of epoch 1, and it knows of epoch ${this.epoch.epoch}`);
    else this.begin();
  }

  /** Stops the member for the rest of the run. */
  retire(reason: string): void {
    this.world.note(() => `member ${this.id} ends: ${reason}`);
    this.retired = true;
    this.#end();
  }

  /** Swaps the member's disk for an empty one. The returned function restores the original disk. */
  unplug(): () => void {
    const { disk, mark, lost } = this;
    const putBack = this.world.consensus.lost(this.id);
    this.#replaceDisk();
    return () => {
      this.#end();
      putBack();
      Object.assign(this, { disk, mark, lost });
      this.joins = false;
      this.#isBlank = false;
    };
  }

  /** Restores the machine from a snapshot of its disk. */
  setBack(disk: Disk): void {
    this.crash();
    this.world.consensus.lost(this.id);
    this.disk = disk;
    this.appliedIndex = 0;
  }

  loseDisk(): void {
    if (this.running || this.newcomer) this.crash();
    this.world.consensus.lost(this.id);
    this.lost = true;
    this.#replaceDisk();
  }

  /**
   * Handles the notice that the cluster has readmitted this member with another disk. The member restarts without its
   * data.
   */
  replaced(): void {
    this.world.note(() => `member ${this.id} is told that another disk counts`);
    this.loseDisk();
    this.start();
  }

  #replaceDisk(): void {
    const { delayMs } = this.disk;
    this.disk = new Disk();
    this.disk.delayMs = delayMs;
    this.mark = `d${this.id}.${++this.#marks}`;
    this.#isBlank = true;
    this.appliedIndex = 0;
  }

  /** Starts Raft and the store on this member. */
  begin(founders = this.founders): void {
    this.founders = founders;
    this.newcomer = undefined;
    this.#isBlank = false;
    const { world } = this;
    const lane = (name: string) => new Lane(this, name, world.events, this.clock, drainMicrotasks);
    const [raft, api] = [lane('raft'), lane('api')];
    const port = new Port(raft, api, () => (this.borderDelayMs === 0 ? 0 : world.prng.integer(0, this.borderDelayMs)));
    const { prng, scenario } = world;
    if (scenario.busyApi) api.immediateLagMs = () => (prng.chance(0.5) ? prng.integer(1, 30) : 0);
    const origin = world.nextOrigin();
    this.appliedIndex = 0;
    this.restoredRevision = 0;
    const thread = new RaftHost(this, port);
    const options = {
      clusterId,
      memberId: this.id,
      members: this.founders,
      join: this.joins,
      dataDir,
      listen: { host: '', port: 0 },
      tls: { caFile: '', certFile: '', keyFile: '', peerOrganization: '' },
      snapshotEveryEntries: world.scenario.snapshotEveryEntries,
      keptEntries: world.scenario.keptEntries,
      autopilotStableMs: scenario.autopilotStableMs,
      onFatal: (error: Error) => this.failed(api, error),
    };

    api.enter(() => {
      const created = createStore({
        quota: { bytes: 1 << 30, heapBytes: 1 << 30 },
        values: scenario.valuesOnDisk ? this.#valuesOnDisk(api) : undefined,
        randomId: () => BigInt(world.prng.uint32()) + 1n,
      });
      const machine = this.#watched(created);
      const node = new ThreadedRaftNode(port.forApi, origin, options, machine, logger);
      created.attach(node);
      // As in src/server, the leader expires leases.
      let leading: AbortController | undefined;
      node.onLeadership(({ isLeader, term }) => {
        leading?.abort();
        leading = isLeader ? new AbortController() : undefined;
        if (leading) created.startLeaseKeeper({ term, signal: leading.signal });
      });
      const life: Life = { raft, api, thread, node, store: created.store, machine, serving: false };
      this.life = life;
      node.started.then(
        () => {
          life.serving = true;
        },
        (error: unknown) => this.failed(api, error),
      );
    });
    raft.enter(() => {
      thread.start({ ...options, origin }).catch((error: unknown) => this.failed(raft, error));
    });
  }

  /** Simulates a power failure, which ends the process and may lose unsynced data. */
  crash(): void {
    this.#end();
    this.disk.powerFailure(this.world.prng);
    this.world.consensus.durable(this.id).crashed();
  }

  #end(): void {
    this.newcomer?.end();
    this.newcomer = undefined;
    this.life?.raft.kill();
    this.life?.api.kill();
    this.life = undefined;
    const listeners = [...this.#crashListeners];
    this.#crashListeners.clear();
    for (const listener of listeners) listener();
  }

  /** Pauses both threads, like SIGSTOP. */
  pause(durationMs: number): void {
    this.life?.raft.stall(durationMs);
    this.life?.api.stall(durationMs);
  }

  /** Pauses only the API thread, like a garbage collection. */
  pauseApi(durationMs: number): void {
    this.life?.api.stall(durationMs);
  }

  onCrash(listener: () => void): () => void {
    this.#crashListeners.add(listener);
    return () => this.#crashListeners.delete(listener);
  }

  /** Calls `run` on the member's Raft thread. Does nothing while the member is down. */
  onRaftLane(run: (thread: RaftHost) => void): void {
    const { life } = this;
    life?.raft.enter(() => run(life.thread));
  }

  afterTurn(lane: Lane): void {
    const core = this.life?.thread.loop?.core;
    if (core && lane === this.life!.raft) this.world.consensus.observe(this.id, core);
  }

  failed(lane: Lane, error: unknown): void {
    if (lane.dead) return;
    if (!(error instanceof Violation) && this.damaged && storageErrorReason(error) === 'corrupt') {
      // A nemesis damaged the disk, so exiting is the correct behavior.
      this.retire(`it found the damage: ${(error as Error).message}`);
      return;
    }
    if (this.world.losses.setsBack && storageErrorReason(error) === 'corrupt') {
      this.world.note(() => `member ${this.id} finds that its disk has lost something: ${(error as Error).message}`);
      this.loseDisk();
      this.start();
      return;
    }
    this.world.fail(error);
  }

  /** Keeps all but the most recent values on disk, in slabs of a few values. */
  #valuesOnDisk(lane: Lane): ValueMemoryOptions {
    const fail = (error: Error) => this.failed(lane, error);
    return { dir: dataDir, maxBytes: 0, slabBytes: 256, onDamaged: fail, onRefused: fail };
  }

  /**
   * Wraps the store's state machine, so that the checkers see every applied entry with its result, and every restored
   * snapshot.
   */
  #watched({ stateMachine, store }: CreatedStore): StateMachine<ApplyResult> {
    const { consensus, model, scenario } = this.world;
    return {
      ...(scenario.framed && { bytesOf: () => 1 << 20 }),
      apply: (entry) => {
        consensus.applied(this.id, this.appliedIndex, entry);
        const result = stateMachine.apply(entry);
        this.appliedIndex = entry.index;
        model.applied(this.id, entry.index, entry.term, entry.command, result, store.revision, store.stateHash().hash);
        return result;
      },
      applied: (lastIndex) => stateMachine.applied(lastIndex),
      snapshot: () => stateMachine.snapshot(),
      restore: async (chunks, index) => {
        if (index < this.appliedIndex)
          this.world.violation(
            'apply order',
            `member ${this.id} restored a snapshot at ${index} after ${this.appliedIndex}`,
          );
        await stateMachine.restore(chunks, index);
        this.appliedIndex = index;
        this.restoredRevision = store.revision;
        model.restored(this.id, index, store.revision, store.stateHash().hash);
        this.world.note(() => `member ${this.id} restored a snapshot at entry ${index}`);
      },
    };
  }
}
