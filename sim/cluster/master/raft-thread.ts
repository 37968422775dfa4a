/** The real Raft thread of a master, on the simulated disk and network. Its membership never changes. */
import type { Message } from '../../../src/raft/core/types.ts';
import {
  RaftThread,
  restoreApplication,
  type ThreadTransport,
  type TransportEvents,
} from '../../../src/raft/raft-thread.ts';
import { RocksLogStorage } from '../../../src/raft/rocks-log-storage.ts';
import { readSnapshot, SnapshotWriter, snapshotPath } from '../../../src/raft/snapshot-file.ts';
import type { WorkerData } from '../../../src/raft/thread-messages.ts';
import type { Received } from '../../../src/raft/transport/batch-codec.ts';
import type { RaftPeer } from '../../../src/raft/types.ts';
import type { Port } from '../../process/port.ts';
import type { Lane } from '../../runtime/lane.ts';
import type { Master } from './master.ts';

const snapshotTimeoutMs = 2_000;

export class RaftHost {
  readonly #master: Master;
  readonly #lane: Lane;
  readonly #options: WorkerData;
  #events: TransportEvents | undefined;
  #snapshots = 0;

  constructor(master: Master, lane: Lane, port: Port, options: WorkerData) {
    this.#master = master;
    this.#lane = lane;
    this.#options = options;
    lane.at(0, () => void this.#start(port).catch((error: unknown) => master.world.fail(error)));
  }

  async #start(port: Port): Promise<void> {
    const { clusterId, memberId, dataDir } = this.#options;
    const storage = await RocksLogStorage.open(`${dataDir}/log`, { clusterId, memberId });
    await restoreApplication(port, this.#options, storage);
    new RaftThread(this.#options, {
      port,
      storage,
      createTransport: (events) => this.#transport(events),
      fail: (error) => this.#master.world.fail(error),
      tuning: { introductionMs: 0 },
    }).start();
  }

  #transport(events: TransportEvents): ThreadTransport {
    const { id, world } = this.#master;
    this.#events = events;
    let peers: readonly RaftPeer[] = [];
    const send = (to: number, received: Partial<Received>) => this.#atPeer(to, (peer) => peer.#receive(id, received));
    return {
      receivedBytes: 0,
      links: () => [...peers],
      strangers: () => [],
      setPeers: (set) => {
        peers = set.peers;
      },
      send: (to, messages) => send(to, { messages }),
      forward: (to, forward) => {
        send(to, { forwards: [forward] });
        return !world.network.isCut(id, to);
      },
      refuse: (to, refusal) => send(to, { refusals: [refusal] }),
      flush: () => undefined,
      sendSnapshot: (to, message, done) => {
        const timeout = new Promise<boolean>((resolve) => setTimeout(resolve, snapshotTimeoutMs, false));
        Promise.race([this.#sendSnapshot(to, message), timeout]).then(done, () => done(false));
      },
    };
  }

  #atPeer(to: number, run: (peer: RaftHost) => void): void {
    const { id, world } = this.#master;
    world.network.deliver(id, to, true, () => {
      const peer = world.masters[to - 1]!.raftThread;
      if (peer) peer.#lane.enter(() => peer.#events && run(peer));
    });
  }

  #receive(from: number, received: Partial<Received>): void {
    this.#events!.onReceived(from, { messages: [], forwards: [], refusals: [], ...received });
  }

  async #sendSnapshot(to: number, message: Message): Promise<boolean> {
    const { id } = this.#master;
    const { dataDir } = this.#options;
    const meta = message.snapshot!;
    const chunks: Buffer[] = [];
    for await (const chunk of readSnapshot(snapshotPath(dataDir, meta), meta)) chunks.push(Buffer.from(chunk));
    return new Promise((resolve) => {
      const install = async (peer: RaftHost) => {
        const writer = await SnapshotWriter.create(dataDir, meta, `from-${id}-${++peer.#snapshots}`);
        for (const chunk of chunks) await writer.write(chunk);
        await writer.finish();
        peer.#receive(id, { messages: [message] });
        peer.#atPeer(id, (sender) => sender === this && resolve(true));
      };
      this.#atPeer(to, (peer) => void install(peer).catch((error: unknown) => this.#master.world.fail(error)));
    });
  }
}
