import { expect, test } from 'vitest';
import type { FolderReport } from '../../server/offline/state-folder.ts';
import { planOnMachine, refusalByLife } from './machine-plan.ts';

const report: FolderReport = {
  dataDir: '/data',
  state: 'ok',
  identity: { clusterId: 'c#2', memberId: 3 },
  term: 4,
  commitIndex: 10,
  snapshotIndex: 0,
  firstIndex: 1,
  lastIndex: 12,
  lastTerm: 4,
};
const silent = (name: string) => ({ name, answer: undefined });
const situation = { name: 'm3', raftClusterId: 'c#2', report, others: [silent('m1'), silent('m2')] };

test('refuses if the cluster has a leader, a quorum or only one master, or if this master has no data', () => {
  const alive = { name: 'm1', answer: { lastIndex: 12 } };
  const others = [alive, silent('m2')];
  expect(refusalByLife({ name: 'm3', others: situation.others, leader: undefined })).toBeUndefined();
  expect(refusalByLife({ name: 'm3', others, leader: 'm3' })).toContain('nothing needs recovery');
  expect(refusalByLife({ name: 'm3', others, leader: 'm1' })).toContain('"trimast join"');
  expect(refusalByLife({ name: 'm3', others, leader: undefined })).toContain(
    'm1 is up, and together with m3 that is a majority',
  );
  expect(refusalByLife({ name: 'm3', others: [], leader: undefined })).toContain('the only master');
  const blank = { name: 'm3', others, leader: undefined, isBlank: true };
  expect(refusalByLife(blank)).toBe('m3 has no data: run this command on a master that still has its data, such as m1');
  const five = [alive, silent('m2'), silent('m4'), silent('m5')];
  expect(refusalByLife({ name: 'm3', others: five, leader: undefined })).toBeUndefined();
});

test('lists what may be lost, and warns that the other masters must not restart with their old data', () => {
  const plan = planOnMachine(situation);
  expect(plan.type === 'recover' && plan.losses.join('\n')).toMatch(
    /^Writes that were acknowledged by m1 and m2[\s\S]*must not start again[\s\S]*last 2 entries were committed/,
  );
  const ahead = planOnMachine({ ...situation, others: [{ name: 'm1', answer: { lastIndex: 13 } }] });
  expect(ahead.type === 'recover' && ahead.losses[0]).toContain('Say no, and run this there');
});

test('refuses data that is gone, damaged or of another cluster', () => {
  const reasonOf = (changes: Partial<FolderReport>) => {
    const plan = planOnMachine({ ...situation, report: { ...report, ...changes } });
    return plan.type === 'refuse' && plan.reason;
  };
  expect(reasonOf({ state: 'missing' })).toContain('backup');
  expect(reasonOf({ state: 'damaged', problem: 'entry 4 fails its checksum' })).toContain('entry 4');
  expect(reasonOf({ identity: { clusterId: 'c', memberId: 3 } })).toContain('belongs to "c"');
});

test('a master that has set its data aside may recover, unless the others are a quorum', () => {
  const self = { name: 'm3', leader: undefined, isBlank: true, hasFormerData: true };
  const m1 = { name: 'm1', answer: { lastIndex: 1 } };
  expect(refusalByLife({ ...self, others: [m1, { name: 'm2', answer: undefined }] })).toBeUndefined();
  expect(refusalByLife({ ...self, others: [m1, { ...m1, name: 'm2' }] })).toContain('majority');
});
