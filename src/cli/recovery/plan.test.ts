import { describe, expect, test } from 'vitest';
import { type Candidate, planRecovery, renderCandidates } from './plan.ts';

const candidate = (name: string, changes: Partial<Candidate> = {}): Candidate => ({
  name,
  running: false,
  dataDir: `/data/${name}`,
  state: 'ok',
  identity: { clusterId: 'c', memberId: Number(name.slice(1)) },
  term: 3,
  commitIndex: 10,
  snapshotIndex: 0,
  firstIndex: 1,
  lastIndex: 12,
  lastTerm: 3,
  ...changes,
});
const missing = (name: string) => candidate(name, { state: 'missing', lastIndex: 0, lastTerm: 0 });

describe('planRecovery', () => {
  test('refuses while a quorum of masters has its data, even if none is running', () => {
    const plan = planRecovery([candidate('m1'), candidate('m2'), missing('m3')], 'c');
    expect(plan).toMatchObject({ type: 'refuse', reason: expect.stringContaining('2 of 3') });
  });

  test('prefers a higher term to a longer log', () => {
    const all = ['m1', 'm2', 'm3', 'm4', 'm5'];
    const plan = planRecovery(
      all.map((name) =>
        name === 'm2'
          ? candidate(name, { lastTerm: 2, lastIndex: 99 })
          : name === 'm4'
            ? candidate(name)
            : missing(name),
      ),
      'c',
    );
    expect(plan).toMatchObject({ type: 'recover', from: { name: 'm4' } });
    expect(plan.type === 'recover' && plan.losses.join('\n')).toMatch(
      /m1 and m3 and m5.*lost[\s\S]*last 2 entries[\s\S]*m2 is behind m4/,
    );
  });

  test('damaged data and data of another epoch count as lost', () => {
    const damaged = candidate('m2', { state: 'damaged', problem: 'entry 4 fails its checksum' });
    const old = candidate('m3', { identity: { clusterId: 'c#2', memberId: 3 } });
    const plan = planRecovery([candidate('m1'), damaged, old], 'c');
    expect(plan).toMatchObject({ type: 'recover', from: { name: 'm1' } });
    expect(renderCandidates([damaged])).toContain('m2: entry 4 fails its checksum');
    expect(planRecovery([damaged, old, missing('m1')], 'c')).toMatchObject({
      type: 'refuse',
      reason: expect.stringContaining('backup restore'),
    });
  });
});

describe('planRecovery with data that was set aside', () => {
  const aside = (name: string, changes: Partial<Candidate> = {}) =>
    candidate(name, { dataDir: `/data/${name}/corrupt-1`, setAsideReason: 'stalled', ...changes });
  const current = [candidate('m1'), missing('m2'), candidate('m3', { rebuilding: true, lastIndex: 2 })];

  test('chooses set-aside data that is ahead of the current data, and says why it was set aside', () => {
    const from = aside('m2', { lastIndex: 13 });
    const losses = expect.arrayContaining([expect.stringMatching(/m2.corrupt-1.*stalled/)]);
    expect(planRecovery([...current, from, aside('m3')], 'c')).toMatchObject({ from, losses });
  });

  test('prefers current data to a copy that is equal, damaged or of another epoch', () => {
    const foreign = aside('m3', { lastTerm: 9, identity: { clusterId: 'c#2', memberId: 3 } });
    const all = [aside('m2'), aside('m2', { state: 'damaged', lastTerm: 9 }), foreign, ...current];
    expect(planRecovery(all, 'c')).toMatchObject({ from: current[0] });
  });

  test('refuses if a newer version wrote some of the data, unless --from chooses usable data', () => {
    const all = [...current, aside('m2', { state: 'damaged', problemReason: 'format' })];
    expect(planRecovery(all, 'c')).toMatchObject({ reason: expect.stringContaining('newer version') });
    expect(planRecovery(all, 'c', '/data/m1')).toMatchObject({ from: current[0] });
    expect(planRecovery(all, 'c', '/data/m2')).toMatchObject({
      reason: expect.stringContaining('usable data: /data/m1'),
    });
  });
});
