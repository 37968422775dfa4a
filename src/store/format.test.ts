/** Data written by released versions must stay readable. Fixtures in `testdata/` are added, but never changed. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { createMemoryStore } from './testing/memory-proposer.ts';

interface Fixture {
  readonly log: readonly { index: number; term: number; command: string }[];
  readonly snapshot: string;
  readonly revision: number;
  readonly compactedRevision: number;
  readonly hash: string;
  readonly keys: Record<string, string>;
  readonly leases?: Record<string, number>;
}

const fixture = (name: string): Fixture =>
  JSON.parse(readFileSync(new URL(`./testdata/${name}.json`, import.meta.url), 'utf8')) as Fixture;

it.each(['format-1', 'format-2', 'format-3', 'compressed-batch'])('reads the log and snapshot of %s', async (name) => {
  const { log, snapshot, revision, compactedRevision, hash, keys, leases = {} } = fixture(name);
  const fromLog = createMemoryStore();
  for (const { index, term, command } of log)
    expect(fromLog.stateMachine.apply({ index, term, command: Buffer.from(command, 'hex') }).type).not.toBe('error');
  const fromSnapshot = createMemoryStore();
  await fromSnapshot.stateMachine.restore(
    (async function* () {
      yield Buffer.from(snapshot, 'base64');
    })(),
    log.length,
  );
  for (const { store } of [fromLog, fromSnapshot]) {
    expect(store).toMatchObject({ revision, compactedRevision });
    expect(store.stateHash().hash).toBe(hash);
    const items = store.range({ key: '', end: '' }).items;
    expect(Object.fromEntries(items.map((item) => [item.key, Buffer.from(item.value).toString('hex')]))).toEqual(keys);
    expect(Object.fromEntries(store.leases().map(({ id, ttlSeconds }) => [String(id), ttlSeconds]))).toEqual(leases);
  }
});
