import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import type { DirectoryMember, MemberDirectory } from '../cluster/member-directory.ts';
import type { PeerClients } from '../cluster/peer-clients.ts';
import { startHashWatch } from './hash-watch.ts';

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

const member = (id: number): DirectoryMember => ({
  id,
  name: `m${id}`,
  learner: false,
  apiAddress: `h${id}:1`,
  grpcAddress: `h${id}:2`,
  raftAddress: `h${id}:3`,
  etcdAddress: '',
});

/** Runs as member 1 of three. `hashes[id]` is each member's hash at one mark, or undefined if it does not respond. */
function setUp(hashes: Record<number, string | undefined>, verified = true) {
  const members = [1, 2, 3].map(member);
  const directory: MemberDirectory = {
    list: () => members,
    others: () => members.slice(1),
    onChange: () => undefined,
  };
  const clients = {
    at: (address: string) => ({
      async unary() {
        const id = Number(address[1]);
        const hash = hashes[id];
        if (hash === undefined) throw new Error('down');
        return { id: BigInt(id), isolated: '', marks: [{ index: 9n, revision: 7n, hash }] };
      },
    }),
  } as unknown as PeerClients;
  const reasons: string[] = [];
  const restarts: string[] = [];
  const watch = startHashWatch({
    memberId: 1,
    store: {
      revision: 7,
      hashMarks: () => [{ index: 9, revision: 7, hash: hashes[1]! }],
      verifyHash: async () => ({ ok: verified, versions: 1, expected: 'a', found: verified ? 'a' : 'b' }),
    },
    directory,
    clients,
    logger: silentLogger,
    signal: new AbortController().signal,
    verifyIntervalMs: 60_000,
    onDiffers: (reason) => reasons.push(reason),
    onMemoryDamaged: (reason) => restarts.push(reason),
  });
  return { watch, reasons, restarts };
}

test('a replica that differs from the majority reports that once', async () => {
  const { reasons } = setUp({ 1: 'x', 2: 'a', 3: 'a' });
  await vi.advanceTimersByTimeAsync(20_000);
  expect(reasons).toEqual([expect.stringContaining('differs from the majority')]);
});

test('a replica in the majority names the differing one and keeps running', async () => {
  const { watch, reasons } = setUp({ 1: 'a', 2: 'x', 3: 'a' });
  await vi.advanceTimersByTimeAsync(20_000);
  expect(reasons).toEqual([]);
  expect([...watch.problems.keys()]).toEqual([2]);
});

test('without a majority no replica is rebuilt, and both are named', async () => {
  const { watch, reasons } = setUp({ 1: 'a', 2: 'x', 3: undefined });
  await vi.advanceTimersByTimeAsync(20_000);
  expect(reasons).toEqual([]);
  expect([...watch.problems.keys()]).toEqual([1, 2]);
});

test('a state that has changed in memory without a write is read from disk again', async () => {
  const { reasons, restarts } = setUp({ 1: 'a', 2: 'a', 3: 'a' }, false);
  await vi.advanceTimersByTimeAsync(50_000);
  expect(restarts).toEqual([]);
  await vi.advanceTimersByTimeAsync(20_000);
  expect([reasons, restarts]).toEqual([[], [expect.stringContaining('in memory')]]);
});
