/**
 * Runs the examples of docs/integrate/coordination.md (locks, elections and queues) with several concurrent clients.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { credentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { LeanServer } from '../../lib/lean-grpc/index.ts';
import { silentLogger } from '../../lib/logger.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { createEtcdServer } from './index.ts';

// biome-ignore lint/suspicious/noExplicitAny: the examples have no types
type Any = any;

const example = (name: string): Promise<Any> => import(`../../../examples/coordination/${name}.mjs`);
const [{ ask, Etcd }, { hold }, { lead, leaderOf }, { put, work }] = await Promise.all(
  ['lease', 'lock', 'election', 'queue'].map(example),
);

let server: LeanServer;
let etcd: Any;
beforeAll(async () => {
  const { proposer, store } = createMemoryStore();
  server = createEtcdServer({
    clusterId: 'test',
    memberId: 1,
    store,
    raft: {
      leadership: () => proposer.leadership(),
      onLeadership: (listener: Any) => proposer.onLeadership(listener),
      members: () => [],
    } as Any,
    directory: { etcdAddress: () => undefined, newMemberId: () => 2 },
    logger: silentLogger,
  });
  etcd = new Etcd(`127.0.0.1:${await server.listen('127.0.0.1', 0)}`, credentials.createInsecure());
});
afterAll(async () => {
  etcd.close();
  await server.stop();
});

test('a lock has at most one holder at a time', async () => {
  let holding = 0;
  let most = 0;
  const one = () =>
    hold(etcd, 'door', async () => {
      most = Math.max(most, ++holding);
      await sleep(5);
      holding--;
    });
  await Promise.all([one(), one(), one(), one()]);
  expect([most, holding]).toEqual([1, 0]);
});

test('each candidate becomes leader once, and the current leader can be queried', async () => {
  const led: string[] = [];
  const candidate = (name: string) =>
    lead(etcd, 'office', name, async () => void led.push(await leaderOf(etcd, 'office')));
  await Promise.all(['a', 'b', 'c'].map(candidate));
  expect(led.sort()).toEqual(['a', 'b', 'c']);
});

test('each job is done once, and a job whose worker dies or fails is done by another worker', async () => {
  const done: string[] = [];
  const worker = async (count: number) => {
    while (count-- > 0) await work(etcd, 'mail', async (text: string) => void done.push(text));
  };
  const working = Promise.all([worker(5), worker(5)]);
  for (let job = 0; job < 10; job++) await put(etcd, 'mail', `letter ${job}`);
  await working;
  expect(new Set(done).size).toBe(10);
  expect(done).toHaveLength(10);

  await put(etcd, 'mail', 'parcel');
  // Simulates a worker's death by revoking its lease during the job.
  const dead = work(etcd, 'mail', async () => {
    const { leases } = await ask(etcd.leases, 'LeaseLeases', {});
    for (const { ID } of leases) await ask(etcd.leases, 'LeaseRevoke', { ID });
    expect(await work(etcd, 'mail', async (text: string) => text)).toBe('parcel');
  });
  await expect(dead).rejects.toThrow('another worker');
  const failing = work(etcd, 'mail', () => Promise.reject(new Error('no stamp')));
  await put(etcd, 'mail', 'card');
  await expect(failing).rejects.toThrow('no stamp');
  expect(await work(etcd, 'mail', async (text: string) => text)).toBe('card');
});
