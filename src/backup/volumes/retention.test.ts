import { expect, test } from 'vitest';
import { attemptArguments, catalogOf } from './catalog.ts';
import type { Consistency } from './consistency.ts';
import { becomesOwner } from './ownership.ts';
import { completionTags, ownerTags } from './records.ts';
import { expiredBackups, lostBackups, planExpiry, removalSteps } from './retention.ts';
import { nowMs, stored } from './testing/objects.ts';
import { ModelRepository } from './testing/year-model.ts';

const expired = (all: Parameters<typeof expiredBackups>[0], keep: Parameters<typeof expiredBackups>[1]) =>
  expiredBackups(all, keep, nowMs).map(({ id }) => id);

test('each rule keeps the newest backup of its periods', () => {
  // Now is noon on Wednesday, March 4. 72 hours ago is Sunday, and 96 hours ago is February.
  const all = [1, 2, 24, 25, 72, 96, 97].map((hours) => stored('a', hours));
  expect(expired(all, { last: 6 })).toEqual(['a-97']);
  expect(expired(all, { last: 1, daily: 2 })).toEqual(['a-2', 'a-25', 'a-72', 'a-96', 'a-97']);
  expect(expired(all, { last: 1, weekly: 2, monthly: 2 })).toEqual(['a-2', 'a-24', 'a-25', 'a-97']);
});

test('neither a new claim of the same name nor a backup dated in the future causes a backup to expire', () => {
  expect(expired([stored('a', -999), stored('a', 1, { uid: 'new' }), stored('a', 2)], { last: 1 })).toEqual([]);
});

/** Writes backups of the claim shop/a, an hour apart. */
function history() {
  const repository = new ModelRepository();
  const catalog = () => catalogOf(repository.snapshots);
  const clock = () => nowMs + repository.snapshots.length * 3_600_000;
  const own = (cluster: string, takeOver = false) => {
    const request = { cluster, takeOver, wasWriting: false, claims: [] };
    if (becomesOwner(catalog(), request, false)) repository.add(clock(), ownerTags(catalog(), cluster, takeOver));
  };
  const backUp = (consistency: Consistency = 'snapshot', dataBytes = 1) => {
    const [facts, attempt] = [stored('a', 0), `attempt${clock()}`];
    const [host, ...tags] = attemptArguments(facts, attempt).map((one) => one.replace(/^--\w+=/, ''));
    const id = repository.add(clock(), tags, host);
    const record = { cluster: catalog().owner!.cluster, counter: catalog().lastCounter + 1, dataBytes, inodes: 1 };
    repository.add(clock(), completionTags({ ...facts, id, attempt, tree: `tree-${id}` }, { ...record, consistency }));
    return id;
  };
  const expiry = (last: number) =>
    planExpiry(catalog(), { cluster: catalog().owner!.cluster, keep: { last }, spared: [] });
  own('c#1');
  return { repository, catalog, own, backUp, expiry };
}

test("the uid tag is the claim's UID, which versions that predate completion records use to find its backups", () => {
  expect(attemptArguments(stored('a', 0), '0f')).toEqual(
    expect.arrayContaining(['--tag=uid=uid-a', '--tag=attempt=0f']),
  );
});

test.each(['snapshot', 'unused'] as const)('live backups never expire the newest %s backup', (consistency) => {
  const { backUp, expiry } = history();
  const ids = [backUp(consistency), backUp(consistency), backUp('live'), backUp('live'), backUp('live')];
  expect(expiry(2).data).toEqual([ids[2], ids[0]]);
});

test('a recovered cluster expires only its own backups until it takes over', () => {
  const { own, backUp, expiry } = history();
  const earlier = backUp();
  own('c#2');
  const [first] = [backUp(), backUp()];
  expect(expiry(1).data).toEqual([first]);
  own('c#2', true);
  expect(expiry(1).data).toEqual([first, earlier]);
});

test("a former owner's backups do not displace the owner's, and the former owner does not inherit the repository again", () => {
  const { catalog, own, backUp, expiry } = history();
  backUp();
  own('c#2');
  const [first] = [backUp(), backUp()];
  own('c#1', true);
  backUp();
  expect(expiry(2).data).toEqual([first]);
  own('c#2');
  expect(catalog().owner?.cluster).toBe('c#1');
});

test('an expiry that is interrupted at any point leaves no record without data, and a later run completes it', () => {
  for (let count = 0; count <= 4; count++) {
    const { repository, catalog, backUp, expiry } = history();
    const [, , newest] = [backUp(), backUp(), backUp()];
    repository.forget(removalSteps(expiry(1)).flat().slice(0, count));
    expect(catalog().orphans).toEqual([]);
    repository.forget(removalSteps(expiry(1)).flat());
    expect(catalog()).toMatchObject({ backups: [{ id: newest }], unrecorded: [], orphans: [] });
  }
});

test('vanished data counts as lost unless the retention would have expired it', () => {
  const { repository, catalog, backUp } = history();
  const ids = [backUp(), backUp(), backUp(), backUp('live'), backUp('live')];
  const lost = (last: number) => lostBackups(catalog(), { last }).map(({ dataId }) => dataId);
  repository.forget([ids[0]!]);
  expect([lost(4), lost(5)]).toEqual([[], [ids[0]]]);
  repository.forget([ids[2]!]);
  expect(lost(1)).toEqual([ids[2]]);
});

test('small live backups never cause the newest backup with far more data to expire', () => {
  const { backUp, expiry } = history();
  const ids = [5e8, 5e8, 900, 900, 0, 0].map((dataBytes) => backUp('live', dataBytes));
  expect(expiry(1).data).toEqual([ids[4], ids[2], ids[0]]);
  backUp('live', 4e8);
  expect(expiry(1).data).toEqual(ids.toReversed());
});

test('a large live backup that is retained because newer ones are small counts as lost when its data vanishes', () => {
  const { repository, catalog, backUp } = history();
  const [large] = [5e8, 900, 900].map((dataBytes) => backUp('live', dataBytes));
  const left = catalogOf(repository.snapshots.filter(({ id }) => id !== large));
  expect(lostBackups(catalog(), { last: 1 })).toEqual([]);
  expect(lostBackups(left, { last: 1 }).map(({ dataId }) => dataId)).toEqual([large]);
});
