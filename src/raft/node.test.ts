/** Tests what the node loop adds to the core, with an in-memory network, in-memory disks and a fake clock. */
import { expect, test, vi } from 'vitest';
import { Prng } from '../lib/prng.ts';
import { emptyConfiguration, initialConfiguration } from './core/configuration.ts';
import { encodeChange } from './core/membership.ts';
import type { MembershipChange } from './core/types.ts';
import { MemoryLogStorage } from './memory-log-storage.ts';
import { NodeLoop, type PeerSet } from './node.ts';
import type { ProposalFailure } from './proposal-tracker.ts';

const tickMs = 10;
const peer = (id: number) => ({ id, name: `m${id}`, address: `m${id}:1` });

interface Member {
  readonly loop: NodeLoop;
  readonly storage: MemoryLogStorage;
  readonly failures: ProposalFailure[];
  readonly peerSets: PeerSet[];
  readonly restored: number[];
  /** The IDs of the completed reads. */
  readonly reads: number[];
  applied: string[];
  removed: boolean;
  diskHangs: boolean;
  /** The number of `onSnapshotsUnused` calls. */
  timesUnused: number;
  readonly snapshotsOnTheirWay: (() => void)[];
}

/**
 * A fake network that delivers messages in order and without simulated delay. Deliveries and scheduled callbacks run
 * when `settle` is called.
 */
class Net {
  readonly members = new Map<number, Member>();
  readonly cut = new Set<number>();
  nowMs = 0;
  holdSnapshots = false;
  holdRestores = false;
  failSnapshots = false;
  failedSnapshots = 0;
  #tasks: (() => void)[] = [];
  #sequence = 0;

  start(id: number, size: number, keptEntries = 10): Member {
    const reach = (to: number, run: (loop: NodeLoop) => void) => {
      if (!this.cut.has(id) && !this.cut.has(to)) this.#tasks.push(() => this.#run(to, run));
    };
    const heldWrites: (() => void)[] = [];
    const storage = new MemoryLogStorage(
      (finish) => (member.diskHangs ? heldWrites.push(finish) : this.#tasks.push(finish)),
      () => this.nowMs,
    );
    const members = Array.from({ length: size }, (_, position) => peer(position + 1));
    const state = {
      failures: [],
      peerSets: [],
      restored: [],
      reads: [] as number[],
      applied: [],
      removed: false,
      diskHangs: false,
      timesUnused: 0,
    };
    const loop: NodeLoop = new NodeLoop({
      memberId: id,
      configuration: size > 0 ? initialConfiguration(members) : emptyConfiguration,
      autopilotStableMs: 100,
      tickMs,
      heartbeatIntervalMs: 50,
      electionTimeoutMs: [150, 300],
      keptEntries,
      origin: id,
      prng: new Prng(id),
      storage,
      nowMs: () => this.nowMs,
      onSnapshotsUnused: () => {
        member.timesUnused++;
      },
      schedule: (callback) => this.#tasks.push(callback),
      transport: {
        setPeers: (peers) => state.peerSets.push(peers as never),
        send: (to, messages) => reach(to, (other) => other.receive(messages)),
        forward: (to, forward) => {
          reach(to, (other) => other.receiveForward(id, forward));
          return true;
        },
        flush: () => undefined,
        refuse: (to, refusal) => reach(to, (other) => other.receiveRefusal(refusal)),
        sendSnapshot: (to, message, done) => {
          const arrive = () => {
            reach(to, (other) => other.receive([message]));
            done(true);
          };
          if (this.failSnapshots) {
            this.failedSnapshots++;
            this.#tasks.push(() => done(false));
          } else if (this.holdSnapshots) member.snapshotsOnTheirWay.push(arrive);
          else arrive();
        },
      },
      application: {
        committed: (entries) => {
          for (const { command, kind } of entries)
            if (kind === 'command') member.applied.push(String(Buffer.from(command)));
          this.#tasks.push(() => loop.applied(entries.at(-1)!.index));
        },
        restore: ({ index }) => {
          member.restored.push(index);
          if (!this.holdRestores) this.#tasks.push(() => loop.restored(index));
        },
        proposalsFailed: (failures) => member.failures.push(...failures),
        readsReady: (reads) => state.reads.push(...reads.map(({ requestId }) => requestId)),
        readsFailed: () => undefined,
        leadership: () => undefined,
        removed: () => {
          member.removed = true;
        },
      },
    });
    const member: Member = { ...state, loop, storage, snapshotsOnTheirWay: [] };
    this.members.set(id, member);
    return member;
  }

  #run(to: number, run: (loop: NodeLoop) => void): void {
    const member = this.members.get(to);
    if (member) run(member.loop);
  }

  settle(): void {
    for (let count = 0; this.#tasks.length > 0; count++) {
      if (count > 100_000) throw new Error('it does not come to rest');
      this.#tasks.shift()!();
    }
  }

  pass(ms: number): void {
    for (const end = this.nowMs + ms; this.nowMs < end; ) {
      this.nowMs += tickMs;
      for (const { loop } of this.members.values()) loop.tick();
      this.settle();
    }
  }

  leader(): Member {
    const leaders = [...this.members].filter(([id, { loop }]) => loop.core.role === 'leader' && !this.cut.has(id));
    if (leaders.length !== 1) throw new Error(`${leaders.length} leaders`);
    return leaders[0]![1];
  }

  propose(member: Member, text: string): void {
    const proposed = {
      kind: 'command' as const,
      origin: member.loop.core.id,
      sequence: ++this.#sequence,
      command: Buffer.from(text),
    };
    member.loop.propose([{ proposed, deadlineMs: this.nowMs + 5_000 }]);
  }

  change(member: Member, change: MembershipChange): void {
    const command = encodeChange(change);
    const proposed = { kind: 'change' as const, origin: member.loop.core.id, sequence: ++this.#sequence, command };
    member.loop.propose([{ proposed, deadlineMs: this.nowMs + 5_000 }]);
    this.settle();
  }
}

function started(size: number): { net: Net; leader: Member; follower: Member } {
  const net = new Net();
  for (let id = 1; id <= size; id++) net.start(id, size);
  net.pass(1_000);
  const leader = net.leader();
  return { net, leader, follower: [...net.members.values()].find((member) => member !== leader)! };
}

test('a refused change fails on the requesting member, without affecting proposals of the same turn', () => {
  const { net, follower } = started(3);
  net.propose(follower, 'before');
  net.change(follower, { type: 'remove', id: 9 });
  net.propose(follower, 'after');
  net.pass(100);
  expect(follower.failures).toMatchObject([{ code: 'refused', message: expect.stringContaining('no member 9') }]);
  expect(follower.applied).toEqual(['before', 'after']);
});

test('a learner added with promote is announced to the transport at once, and becomes a voter automatically', () => {
  const { net, leader } = started(3);
  const joined = net.start(4, 0);
  expect(joined.peerSets).toEqual([{ peers: [], configurationIndex: 0 }]);
  net.change(leader, { type: 'add-learner', member: peer(4), promote: true });
  expect(leader.peerSets.at(-1)!.peers).toContainEqual(peer(4));
  net.pass(1_000);
  expect(joined.loop.core.configuration).toMatchObject({ incoming: [1, 2, 3, 4], outgoing: [], learners: [] });
  expect(joined.peerSets.at(-1)!.peers.map(({ id }) => id)).toEqual([1, 2, 3]);
});

test('a snapshot is kept until a slow application has restored it, even if a newer one arrives', () => {
  const { net, leader, follower } = started(3);
  net.holdRestores = true;
  for (const text of ['a', 'b']) {
    net.cut.add(follower.loop.core.id);
    for (let count = 0; count < 200; count++) net.propose(leader, text);
    net.pass(500);
    const { log } = leader.loop.core;
    leader.loop.snapshotTaken({ index: log.handedOut, term: log.term(log.handedOut)! });
    net.cut.clear();
    net.pass(1_000);
  }
  const [first, second] = follower.restored;
  expect(second).toBeGreaterThan(first!);
  follower.loop.restored(first!);
  expect(follower.timesUnused).toBe(0);
  follower.loop.restored(second!);
  expect(follower.timesUnused).toBe(1);
});

test('a read lost in a leader change is retried as soon as the new leader is known', () => {
  const { net, leader, follower } = started(3);
  const successor = [...net.members.values()].find((member) => member !== leader && member !== follower)!;
  net.cut.add(follower.loop.core.id);
  follower.loop.read({ requestId: 1, deadlineMs: net.nowMs + 5_000 });
  net.settle();
  leader.loop.transferLeadership(successor.loop.core.id);
  net.settle();
  net.cut.clear();
  // Long enough to hear from the new leader, but shorter than the 150 ms retry interval.
  net.pass(70);
  expect(follower.reads).toEqual([1]);
});

test('a leader with a stalled disk transfers leadership and does not campaign', () => {
  const { net, leader } = started(3);
  leader.diskHangs = true;
  net.propose(leader, 'a');
  net.pass(900);
  expect(leader.loop.checkProgress(0, 2_000)).toBeUndefined();
  expect(leader.loop.core.role).toBe('leader');
  net.pass(200);
  expect(leader.loop.checkProgress(0, 2_000)).toBe('disk');
  net.pass(50);
  expect(leader.loop.core.role).not.toBe('leader');
  const next = net.leader();
  // No write was lost, and the other members continue.
  expect(next.applied).toEqual(['a']);
  net.propose(next, 'b');
  net.pass(100);
  expect(next.applied).toEqual(['a', 'b']);
  expect(leader.loop.core.mayCampaign).toBe(false);
});

test('a leader with a stalled application transfers leadership, unless it is the only member', () => {
  const { net, leader } = started(3);
  expect(leader.loop.checkProgress(2_001, 2_000)).toBe('application');
  net.pass(50);
  expect(leader.loop.core.role).toBe('follower');
  expect(net.leader()).not.toBe(leader);

  const alone = started(1);
  expect(alone.leader.loop.checkProgress(2_001, 2_000)).toBe('application');
  alone.net.pass(500);
  expect(alone.leader.loop.core.role).toBe('leader');
});

test('leadership does not keep rotating when every leader stalls', () => {
  const { net } = started(3);
  let changes = 0;
  let last: Member | undefined;
  for (const endMs = net.nowMs + 60_000; net.nowMs < endMs; net.pass(250)) {
    const leader = [...net.members.values()].find(({ loop }) => loop.core.role === 'leader');
    if (leader && leader !== last) changes++;
    last = leader ?? last;
    // Only the leader is under load, so only the leader stalls.
    for (const member of net.members.values()) member.loop.checkProgress(member === leader ? 2_001 : 0, 2_000);
  }
  // Each member makes its first transfer immediately, and further ones after 10 and 20 seconds. Without the backoff
  // there are over a hundred leader changes.
  expect(changes).toBeLessThanOrEqual(8);
  expect(changes).toBeGreaterThan(3);
});

test('leadership is not transferred to a stalled member', () => {
  const { net, leader, follower } = started(3);
  for (const member of net.members.values()) if (member !== leader) member.loop.checkProgress(2_001, 2_000);
  net.pass(100);
  expect(leader.loop.checkProgress(2_001, 2_000)).toBe('application');
  net.pass(100);
  expect(leader.loop.core.role).toBe('leader');
  follower.loop.checkProgress(0, 2_000);
  net.pass(100);
  leader.loop.checkProgress(2_001, 2_000);
  net.pass(50);
  expect(net.leader()).toBe(follower);
});

test('a failing snapshot transfer is retried with backoff', () => {
  const { net, leader, follower } = started(3);
  net.cut.add(follower.loop.core.id);
  for (let number = 0; number < 30; number++) net.propose(leader, `x${number}`);
  net.pass(1_000);
  const { log } = leader.loop.core;
  leader.loop.snapshotTaken({ index: log.handedOut, term: log.term(log.handedOut)! });
  net.settle();
  net.failSnapshots = true;
  net.cut.clear();
  net.pass(30_000);
  const tries = net.failedSnapshots;
  expect(tries).toBeGreaterThan(4);
  expect(tries).toBeLessThan(20);
  net.failSnapshots = false;
  net.pass(10_000);
  expect(follower.restored.length).toBe(1);
  expect(follower.loop.core.log.lastIndex()).toBe(log.lastIndex());
});

test('the log is not compacted during a snapshot transfer, or while a follower needs the entries after it', () => {
  const { net, leader, follower } = started(3);
  const write = (count: number) => {
    for (let number = 0; number < count; number++) net.propose(leader, `x${number}`);
    net.settle();
  };
  const snapshot = () => {
    const { log } = leader.loop.core;
    leader.loop.snapshotTaken({ index: log.handedOut, term: log.term(log.handedOut)! });
    net.settle();
  };
  net.cut.add(follower.loop.core.id);
  write(30);
  net.pass(1_000);
  snapshot();
  const first = leader.loop.core.log.firstIndex();
  expect(first).toBeGreaterThan(10);
  net.holdSnapshots = true;
  net.cut.clear();
  net.pass(300);
  expect(leader.snapshotsOnTheirWay.length).toBe(1);

  write(60);
  net.pass(100);
  snapshot();
  expect(leader.loop.core.log.firstIndex()).toBe(first);
  leader.snapshotsOnTheirWay[0]!();
  net.pass(500);
  // One snapshot was enough, and the log can be compacted again.
  expect(follower.restored.length).toBe(1);
  expect(leader.snapshotsOnTheirWay.length).toBe(1);
  expect(follower.loop.core.log.lastIndex()).toBe(leader.loop.core.log.lastIndex());
  snapshot();
  write(1);
  snapshot();
  expect(leader.loop.core.log.firstIndex()).toBeGreaterThan(first);
});

test('a member notifies its application of a reported removal, unless its own configuration is newer', () => {
  const { net, leader, follower } = started(3);
  const id = follower.loop.core.id;
  net.cut.add(id);
  net.pass(500);
  net.change(leader, { type: 'remove', id });
  net.pass(100);
  const { configurationIndex, peers } = leader.peerSets.at(-1)!;
  expect(configurationIndex).toBeGreaterThan(1);
  expect(peers.map((one) => one.id)).toContain(id);
  net.pass(1_500);
  expect(leader.peerSets.at(-1)!.peers.map((one) => one.id)).not.toContain(id);
  leader.loop.removed(1);
  expect(leader.removed).toBe(false);
  follower.loop.removed(configurationIndex);
  expect(follower.removed).toBe(true);
  expect(follower.loop.status().role).toBe('removed');
});

test('a leader does not block on its disk while its appends wait to leave, and a follower may', () => {
  const { net, leader, follower } = started(3);
  const spies = [leader, follower].map(({ storage }) => vi.spyOn(storage, 'write'));
  net.propose(leader, 'put');
  net.settle();
  const writes = spies.map((spy) => spy.mock.calls.map(([write]) => write).find(({ entries }) => entries?.length));
  expect(writes).toMatchObject([
    { sync: true, nonBlocking: true },
    { sync: true, nonBlocking: false },
  ]);
});
