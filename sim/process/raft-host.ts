/**
 * Hosts the real Raft thread (`src/raft/raft-thread.ts`) on a simulated disk, with the simulated network in place of
 * gRPC.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { RaftMessageSchema } from '../../src/gen/trimast/raft/v1/raft_pb.ts';
import { judgeCaller } from '../../src/raft/caller.ts';
import type { Message } from '../../src/raft/core/types.ts';
import { decodePack, encodePack } from '../../src/raft/entry-codec.ts';
import type { Forward, NodeLoop, PeerSet } from '../../src/raft/node.ts';
import {
  RaftThread,
  restoreApplication,
  type ThreadTransport,
  type TransportEvents,
} from '../../src/raft/raft-thread.ts';
import { RocksLogStorage } from '../../src/raft/rocks-log-storage.ts';
import { readSnapshot, SnapshotWriter, snapshotPath } from '../../src/raft/snapshot-file.ts';
import type { WorkerData } from '../../src/raft/thread-messages.ts';
import { decodeBatch, encodeBatch, type Received } from '../../src/raft/transport/batch-codec.ts';
import { messageFromWire, messageToWire } from '../../src/raft/transport/message-codec.ts';
import type { RaftPeer } from '../../src/raft/types.ts';
import { clusterId, dataDir, type Member } from './member.ts';
import type { Port } from './port.ts';

export class RaftHost {
  readonly #member: Member;
  readonly #port: Port;
  loop: NodeLoop | undefined;
  #events: TransportEvents | undefined;
  #transfers = 0;
  #known: PeerSet = { peers: [], configurationIndex: 0 };
  /**
   * Maps each caller to this member's configuration index when the caller first made contact. A real member records the
   * same index for each stream, to validate the caller.
   */
  readonly #callers = new WeakMap<RaftHost, number>();
  /** This member's identity at the time when its process started. */
  readonly #self: RaftPeer;

  constructor(member: Member, port: Port) {
    this.#member = member;
    this.#port = port;
    this.#self = member.peer;
  }

  async start(options: WorkerData): Promise<void> {
    const { id, world } = this.#member;
    const port = this.#port;
    const storage = await RocksLogStorage.open(`${dataDir}/log`, { clusterId, memberId: id });
    world.consensus.durable(id).observe(storage, (term, vote) => world.consensus.voted(id, term, vote));
    world.consensus.started(id);
    port.onPosted = (message) => {
      if (message.type === 'failed') world.proposalsFailed(options.origin, message.failures);
    };
    await restoreApplication(port, options, storage);
    const { lane } = this.#member.raftSide;
    const thread = new RaftThread(options, {
      port,
      storage,
      createTransport: (events) => {
        this.#events = events;
        return this.#transport();
      },
      fail: (error) => this.#member.failed(lane, error),
      tuning: { limits: world.scenario.limits, ...(!world.losses.setsBack && { introductionMs: 0 }) },
    });
    const { loop } = thread;
    this.loop = loop;
    thread.start();
    if (world.losses.setsBack) for (const { id: other } of world.members) if (other !== id) this.#introduce(other);
    world.note(() => `member ${id} runs (term ${loop.core.term}, log to ${storage.lastIndex()}, lane ${lane.name})`);
  }

  #receive(from: number, received: Partial<Received>): void {
    this.#events?.onReceived(from, { messages: [], forwards: [], refusals: [], ...received });
  }

  /** Simulates the stream that a new process opens to a peer, over which the two exchange their Raft `certainty`. */
  #introduce(other: number): void {
    const { world, id, lane } = this.#member.raftSide;
    const peer = world.member(other)!;
    lane.at(world.prng.integer(1, 20), () => {
      if (world.network.isCut(id, other) || world.network.isCut(other, id)) {
        this.#introduce(other);
        return;
      }
      const own = this.loop!;
      if (!peer.life?.thread.loop) own.peerMet(other, undefined);
      peer.onRaftLane(({ loop: theirs }) => {
        if (!theirs) return;
        theirs.peerMet(id, own.core.certainty);
        const { certainty } = theirs.core;
        lane.at(0, () => own.peerMet(other, certainty));
      });
    });
  }

  #transport(): ThreadTransport {
    const { world, id } = this.#member;
    const { network, consensus, nemesis, scenario } = world;
    const toPeer = (to: number, once: boolean, arrive: (peer: RaftHost) => void) => {
      const { configurationIndex } = this.#known;
      const disk = world.member(to)?.listening;
      network.deliver(id, to, once, () => {
        // In runs that roll disks back, drops the message if the sending process has died, because its connections are
        // gone.
        if (world.losses.setsBack && this.#member.life?.thread !== this) return;
        world.member(to)?.onRaftLane((peer) => {
          // Drops the message if the receiver's disk was blank when it was sent, or has been replaced since, because
          // the connection would be gone.
          if (peer.#self.disk === disk && peer.#hears(this, configurationIndex)) arrive(peer);
        });
      });
    };
    return {
      receivedBytes: 0,
      links: () => [...this.#known.peers],
      strangers: () => [],
      setPeers: (set) => {
        this.#known = set;
      },
      send: (to, messages) => {
        for (const message of messages) {
          consensus.sent(id, message, world.member(to)?.life?.thread.loop?.core);
          nemesis.sent(this.#member, message);
        }
        // An MTU black hole drops the append messages. The other messages of one batch arrive together, unless the
        // network reorders messages.
        const passing = network.losesBulk(id, to) ? messages.filter(({ type }) => type !== 'append') : messages;
        if (passing.length === 0) return;
        const parts = scenario.network.reorders ? passing.map((message) => [message]) : [passing];
        for (const part of parts) {
          const framed = scenario.framed ? batchOverTheWire(part, id, to) : part;
          toPeer(to, false, (peer) => peer.#receive(id, { messages: framed }));
        }
      },
      forward: (to, forward) => {
        if (network.isCut(id, to) || network.losesBulk(id, to)) return false;
        const sent: Forward = scenario.framed
          ? { ...forward, proposals: decodePack(encodePack(forward.proposals)) }
          : forward;
        toPeer(to, true, (peer) => peer.#receive(id, { forwards: [sent] }));
        return true;
      },
      refuse: (to, refusal) => {
        const tell = () => toPeer(to, true, (peer) => peer.#receive(id, { refusals: [refusal] }));
        tell();
        nemesis.refusing(world.member(to)!, tell);
      },
      flush: () => undefined,
      sendSnapshot: (to, message, done) => this.#sendSnapshot(to, message, done),
    };
  }

  /** Accepts or rejects a caller as the listener of a real member does. */
  #hears(caller: RaftHost, configurationIndex: number): boolean {
    const { world, id } = this.#member;
    const known = this.#known;
    if (!this.loop) return false;
    const since = this.#callers.get(caller) ?? known.configurationIndex;
    this.#callers.set(caller, since);
    const verdict = judgeCaller(known, { ...caller.#self, configurationIndex }, since);
    if (verdict === 'heard') return true;
    const from = caller.#member;
    world.network.deliver(id, from.id, true, () =>
      from.onRaftLane((thread) => {
        if (verdict === 'removed') thread.loop?.removed(known.configurationIndex);
        else if (thread === caller && verdict === 'replaced') from.replaced();
      }),
    );
    return false;
  }

  #sendSnapshot(to: number, message: Message, done: (ok: boolean) => void): void {
    const { world, id, raftSide } = this.#member;
    let ended = false;
    const end = (ok: boolean) => {
      if (ended) return;
      ended = true;
      done(ok);
    };
    // Fails the transfer after a timeout, so that it always ends.
    raftSide.lane.at(world.prng.integer(300, 1_500), () => end(false));
    if (world.network.losesBulk(id, to)) return;
    const { listening } = world.member(to)!;
    const send = async () => {
      const meta = message.snapshot!;
      const chunks: Buffer[] = [];
      for await (const chunk of readSnapshot(snapshotPath(dataDir, meta), meta)) chunks.push(Buffer.from(chunk));
      world.network.deliver(id, to, true, () =>
        world.member(to)?.onRaftLane((peer) => {
          if (peer.#self.disk !== listening) return;
          peer.#inBackground(
            peer.#install(id, message, chunks).then((installed) => {
              world.network.deliver(to, id, true, () =>
                this.#member.onRaftLane((own) => own === this && end(installed)),
              );
            }),
          );
        }),
      );
    };
    this.#inBackground(send().catch(() => end(false)));
  }

  async #install(from: number, message: Message, chunks: readonly Buffer[], again = false): Promise<boolean> {
    const writer = await SnapshotWriter.create(dataDir, message.snapshot!, `from-${from}-${++this.#transfers}`);
    for (const chunk of chunks) await writer.write(chunk);
    await writer.finish();
    // A snapshot may be delivered a second time, late.
    const { world, raftSide } = this.#member;
    if (!again && world.faults && world.prng.chance(0.4))
      raftSide.lane.at(world.prng.integer(50, 900), () =>
        this.#inBackground(this.#install(from, message, chunks, true)),
      );
    this.loop?.receive([overTheWire(message, from, this.#member.id)]);
    return true;
  }

  #inBackground(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.#member.failed(this.#member.raftSide.lane, error));
  }
}

function batchOverTheWire(messages: readonly Message[], from: number, to: number): readonly Message[] {
  const bytes = encodeBatch({ messages, forwards: [], refusals: [] });
  // Decodes from a copy, because the next encoding may overwrite the buffer before this batch is delivered.
  return decodeBatch(Buffer.from(bytes), from, to)!.messages;
}

/** Encodes and decodes the header of a snapshot transfer. */
function overTheWire(message: Message, from: number, to: number): Message {
  const bytes = toBinary(RaftMessageSchema, create(RaftMessageSchema, messageToWire(message)));
  return messageFromWire(fromBinary(RaftMessageSchema, bytes), from, to)!;
}
