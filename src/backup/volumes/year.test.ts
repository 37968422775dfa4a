/**
 * A seeded year of failures, partial snapshots, clock jumps, re-created claims, live backups, recoveries, other
 * clusters and changed settings.
 */
import { expect, test } from 'vitest';
import { catalogOf } from './catalog.ts';
import { identityOf } from './ownership.ts';
import { planRestores } from './restore-plan.ts';
import { node, nowMs as startMs } from './testing/objects.ts';
import { ModelCluster, ModelRepository, type Outcome, type Truth } from './testing/year-model.ts';

const dayMs = 86_400_000;
const names = ['a', 'b'];
const faults: Outcome[] = ['failed', 'partial', 'interrupted', 'unverified', 'unverified partial'];
/** A plan that needs more steps than this at one instant is looping. */
const maxStepsAtOnce = 12;

function generator(seed: number) {
  let state = seed;
  const below = (count: number) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * count);
  };
  return {
    below,
    oneIn: (count: number) => below(count) === 0,
    pick: <T>(all: readonly T[]) => all[below(all.length)]!,
  };
}

const newestComplete = (truths: readonly Truth[], keyOf: (truth: Truth) => string) =>
  new Map(truths.filter(({ outcome }) => outcome === 'complete').map((truth) => [keyOf(truth), truth]));

function runYear(seed: number) {
  const { below, oneIn, pick } = generator(seed);
  const repository = new ModelRepository();
  const production = new ModelCluster(identityOf('production', 1), repository);
  const staging = new ModelCluster(identityOf('staging', 1), repository);
  const clusters = [production];
  let [owner, skewMs, made] = [production, 0, 0];
  for (const cluster of [production, staging]) for (const name of names) cluster.createClaim(name, `uid-${++made}`);
  /** Whether the owner inherited the repository through a recovery, without a take-over. */
  let isHeir = false;
  /** The persistent faults, by the claim's name. */
  const broken = new Map<string, Outcome>();
  const outcomeOf = (name: string) => broken.get(name) ?? (oneIn(8) ? pick(faults) : 'complete');

  function disturb(day: number, nowMs: number) {
    if (oneIn(25)) broken.set(pick(names), pick(faults));
    if (oneIn(6)) broken.delete(pick(names));
    if (oneIn(skewMs === 0 ? 40 : 4)) skewMs = skewMs === 0 ? pick([-4000, -30, 2, 30, 4000]) * dayMs : 0;
    if (oneIn(60)) pick(clusters).createClaim(pick(names), `uid-${++made}`);
    if (oneIn(20)) pick(clusters).change({ keep: { last: 1 + below(4), daily: below(3), monthly: below(3) } });
    if (day === 30) clusters.push(staging);
    if (day % 100 === 50)
      clusters.push(new ModelCluster(identityOf('production', day, `r${day}`), repository, production));
    if (oneIn(20)) pick(clusters).live.add(pick(names));
    if (oneIn(30)) pick(clusters).live.clear();
    if (day === 60 || day === 85) {
      production.identity = identityOf('production', day);
      isHeir = true;
    }
    if (day > 100 && oneIn(50)) {
      [owner, isHeir] = [pick(clusters), false];
      owner.change({ takeOver: { cluster: owner.identity, requestedAt: `request ${day}` } });
      owner.step(nowMs, outcomeOf);
    }
  }

  function step(cluster: ModelCluster, nowMs: number): boolean {
    const before = repository.snapshots.map(({ id }) => id);
    const { keep } = cluster.policy.spec;
    const isNewKeep = cluster.policy.status?.appliedKeep !== [keep.last, keep.daily ?? 0, 0, keep.monthly ?? 0].join();
    const hasWorked = cluster.step(nowMs, outcomeOf);
    const after = new Set(repository.snapshots.map(({ id }) => id));
    if (cluster !== owner) expect([...after], 'only the owner writes').toEqual(before);
    const gone = repository.truths.filter(({ id }) => !after.has(id) && before.includes(id));
    const newest = newestComplete(repository.truths, ({ uid }) => uid);
    const whole = repository.truths.filter(({ isLive }) => !isLive);
    const newestWhole = newestComplete(whole, ({ uid }) => uid);
    for (const { id, uid, name, outcome, writer } of gone.filter((one) => one.outcome !== 'partial')) {
      expect(newest.get(uid)?.id, 'the newest complete backup stays').not.toBe(id);
      expect(newestWhole.get(uid)?.id, 'the newest backup that is not live stays').not.toBe(id);
      if (isHeir) expect(writer, 'an heir expires only its own backups').toBe(cluster.identity);
      expect(newest.get(uid)?.writer, `${outcome} data expires only after a backup of this cluster`).toBe(
        cluster.identity,
      );
      const { metadata, status } = cluster.backups.get(name)!;
      if (metadata!.ownerReferences![0]!.uid === uid && !isNewKeep) expect(status?.problem).toBeUndefined();
      const left = repository.truths.filter(
        (one) => one.uid === uid && one.outcome === 'complete' && after.has(one.id),
      );
      expect(left.length).toBeGreaterThanOrEqual(keep.last);
      if (outcome === 'complete' && writer === cluster.identity)
        expect(left.filter((one) => one.writer === writer).length).toBeGreaterThanOrEqual(keep.last);
    }
    return hasWorked;
  }

  function checkRestores() {
    const { backups, orphans } = catalogOf(repository.snapshots);
    expect(orphans).toEqual([]);
    const outcomes = new Map(repository.truths.map(({ id, outcome }) => [id, outcome]));
    const wrong = backups.filter(({ id, record }) => !outcomes.get(id)!.startsWith(record ? 'complete' : 'unverified'));
    expect(wrong).toEqual([]);
    const cluster = { claims: [], volumes: [], pods: [], nodes: [node('n1')] };
    for (const [name, { id }] of newestComplete(repository.truths, (truth) => truth.name)) {
      const { restores } = planRestores({ namespace: 'shop', claims: [name] }, backups, cluster);
      expect(restores.map(({ backup }) => backup.id)).toEqual([id]);
    }
  }

  for (let day = 0; day < 365; day++) {
    let nowMs = startMs + day * dayMs + skewMs;
    disturb(day, nowMs);
    for (const cluster of clusters)
      for (let steps = 0; step(cluster, nowMs++); steps++) expect(steps).toBeLessThan(maxStepsAtOnce);
    expect(catalogOf(repository.snapshots).owner?.cluster).toBe(owner.identity);
    checkRestores();
  }
  return repository;
}

test.each([1, 2, 3, 4])("seed %i: a claim's newest complete backup stays, and is what a restore returns", (seed) => {
  const { truths, snapshots } = runYear(seed * 7919);
  // Backups ran all year, and most of them expired.
  const complete = truths.filter(({ outcome }) => outcome === 'complete').length;
  expect(complete).toBeGreaterThan(300);
  expect(catalogOf(snapshots).backups.length).toBeLessThan(complete / 2);
});
