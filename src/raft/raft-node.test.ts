import { connect } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { TestCluster } from './test-cluster.ts';

// These tests use real threads on a possibly busy machine, and none of them measures time.
vi.setConfig({ testTimeout: 180_000 });

let cluster: TestCluster | undefined;
afterEach(async () => {
  await cluster?.close();
  expect(cluster?.fatal ?? []).toEqual([]);
  cluster = undefined;
});

const command = (text: string) => Buffer.from(text);

test('three members elect a leader, and a proposal on a follower returns its result and is applied on all', async () => {
  cluster = await TestCluster.create(3);
  await cluster.startAll();
  const leader = await cluster.leader();
  const follower = cluster.follower(leader);
  expect(await follower.node.propose(command('a'))).toBe(1);
  expect(follower.machine.items).toEqual(['a']);
  expect(await cluster.members.get(leader)!.node.propose(command('b'))).toBe(2);
  for (const { machine } of cluster.members.values()) await machine.until((items) => items.length === 2);
  for (const { machine } of cluster.members.values()) expect(machine.items).toEqual(['a', 'b']);
});

test('compressed commands are applied in order over several event loop turns, and count towards snapshots by their uncompressed size', async () => {
  cluster = await TestCluster.create(3, { snapshotEveryBytes: 20 << 20 });
  await cluster.startAll();
  const { node, machine } = cluster.members.get(await cluster.leader())!;
  const lengths = [0];
  const sent = Array.from({ length: 30 }, (_, number) => `*${number}`);
  const all = machine.until((items) => lengths.push(items.length) > 0 && items.length === sent.length);
  const results = await Promise.all(sent.map((text) => node.propose(command(text))));
  await all;
  expect(results).toEqual(sent.map((_, position) => position + 1));
  expect(Math.max(...lengths.slice(1).map((length, position) => length - lengths[position]!))).toBe(2);
  expect(machine.snapshots).toBe(1);
  for (const member of cluster.members.values()) {
    await member.node.readBarrier();
    expect(member.machine.items).toEqual(sent);
  }
});

test('after a read barrier, every member sees the writes acknowledged elsewhere', async () => {
  cluster = await TestCluster.create(3);
  await cluster.startAll();
  const leader = await cluster.leader();
  for (let round = 1; round <= 10; round++) {
    await cluster.members.get(leader)!.node.propose(command(`${round}`));
    for (const { node, machine } of cluster.members.values()) {
      await node.readBarrier();
      expect(machine.items.length).toBe(round);
    }
  }
});

test('when the leader stops, another takes over and no acknowledged proposal is lost or duplicated', async () => {
  cluster = await TestCluster.create(3);
  await cluster.startAll();
  const first = await cluster.leader();
  const follower = cluster.follower(first);
  const sent = Array.from({ length: 200 }, (_, number) => `p${number}`);
  const results = Promise.allSettled(sent.map((text) => follower.node.propose(command(text))));
  await follower.machine.until((items) => items.length > 0);
  await cluster.stop(first);
  const second = await cluster.leader();
  expect(second).not.toBe(first);
  const outcomes = await results;
  const acknowledged = sent.filter((_, position) => outcomes[position]!.status === 'fulfilled');
  await follower.node.readBarrier();
  expect(follower.machine.items.filter((item) => acknowledged.includes(item)).sort()).toEqual([...acknowledged].sort());
  expect(new Set(follower.machine.items).size).toBe(follower.machine.items.length);

  const back = await cluster.start(first);
  await back.machine.until((items) => items.length >= follower.machine.items.length);
  expect(back.machine.items).toEqual(follower.machine.items);
});

test('the state survives a restart of all members', async () => {
  cluster = await TestCluster.create(3);
  await cluster.startAll();
  await cluster.leader();
  await cluster.members.get(1)!.node.propose(command('kept'));
  for (const id of [1, 2, 3]) await cluster.stop(id);
  await cluster.startAll();
  await cluster.leader();
  for (const { node, machine } of cluster.members.values()) {
    await node.readBarrier();
    expect(machine.items).toEqual(['kept']);
  }
});

test('a member that was down too long catches up from a snapshot, and restarts from it', async () => {
  cluster = await TestCluster.create(3, { snapshotEveryEntries: 50, keptEntries: 10 });
  await cluster.startAll();
  await cluster.leader();
  await cluster.stop(3);
  const leader = await cluster.leader();
  const { node, machine } = cluster.members.get(leader)!;
  // Waits until member 3 counts as inactive, because the leader retains the log for an active follower.
  const answers = async () => (await node.status()).peers.find(({ id }) => id === 3)?.active;
  await expect.poll(answers).toBe(false);
  for (let round = 0; round < 6; round++)
    await Promise.all(Array.from({ length: 40 }, (_, number) => node.propose(command(`${round}-${number}`))));
  // Wait for the compaction. Until then the late member could catch up from the log alone.
  await expect.poll(async () => (await node.status()).firstIndex, { timeout: 10_000 }).toBeGreaterThan(1);
  expect(machine.snapshots).toBeGreaterThan(0);
  const late = await cluster.start(3);
  await late.machine.until((items) => items.length >= 240);
  expect(late.machine.restoredFrom).toBeGreaterThan(0);
  expect(late.machine.items).toEqual(machine.items);
  await cluster.stop(3);
  const again = await cluster.start(3);
  expect(again.machine.restoredFrom).toBeGreaterThan(0);
  await again.machine.until((items) => items.length >= 240);
  expect(again.machine.items).toEqual(machine.items);
});

test('leadership is transferred to the requested member', async () => {
  cluster = await TestCluster.create(3);
  await cluster.startAll();
  const first = await cluster.leader();
  const target = first === 3 ? 1 : 3;
  await cluster.members.get(first)!.node.transferLeadership(target);
  expect(await cluster.leader()).toBe(target);
});

test('without a quorum a proposal fails with no-leader or unknown, and succeeds once the quorum is back', async () => {
  cluster = await TestCluster.create(3);
  await cluster.startAll();
  await cluster.leader();
  await cluster.stop(1);
  await cluster.stop(2);
  const { node } = cluster.members.get(3)!;
  const failure = await node.propose(command('x'), { timeoutMs: 700 }).catch((error) => error);
  expect(['no-leader', 'unknown']).toContain(failure.code);
  await expect(node.readBarrier({ timeoutMs: 300 })).rejects.toMatchObject({ code: 'no-leader' });
  await cluster.start(1);
  await cluster.leader();
  expect(await node.propose(command('y'))).toBeGreaterThan(0);
});

test('a single member serves writes and reads', async () => {
  cluster = await TestCluster.create(1);
  await cluster.startAll();
  await cluster.leader();
  const { node } = cluster.members.get(1)!;
  expect(await node.propose(command('a'))).toBe(1);
  await node.readBarrier();
  expect((await node.status()).isLeader).toBe(true);
});

test('garbage sent to the Raft port does not disrupt the cluster', async () => {
  cluster = await TestCluster.create(3);
  await cluster.startAll();
  const leader = await cluster.leader();
  for (const { address } of cluster.peers) {
    const [host, port] = address.split(':');
    const socket = connect(Number(port), host);
    const closed = new Promise((resolve) => socket.on('close', resolve));
    socket.on('error', () => socket.destroy());
    socket.write(Buffer.alloc(4096, 0x47));
    await closed;
  }
  expect(await cluster.members.get(leader)!.node.propose(command('a'))).toBe(1);
  expect(await cluster.leader()).toBe(leader);
});
