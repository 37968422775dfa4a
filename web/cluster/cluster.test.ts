import { expect, test } from 'vitest';
import type { Certificates, ControlPlane } from '../api/control-plane.ts';
import { adviseOnCertificates } from './advice.ts';
import { describeChanges, timelineOf } from './timeline.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const nowMs = 1_000 * dayMs;

const leaders: ControlPlane['leaders'] = {
  sinceMs: nowMs - 10 * hourMs,
  reigns: [
    { term: 1, name: 'old', fromMs: nowMs - 10 * hourMs, untilMs: nowMs - 9 * hourMs },
    { term: 2, name: 'm1', fromMs: nowMs - 9 * hourMs, untilMs: nowMs - 3 * hourMs },
    { term: 3, name: 'm2', fromMs: nowMs - 3 * hourMs + 180, untilMs: nowMs - hourMs },
    { term: 5, name: 'm2', fromMs: nowMs - hourMs },
  ],
};

test('the timeline shows at most six hours, a lane for each master, and the periods without a leader', () => {
  const { fromMs, lanes, gaps } = timelineOf({ leaders, nowMs }, ['m1', 'm2', 'm3']);
  expect(fromMs).toBe(nowMs - 6 * hourMs);
  expect(lanes.map(({ name, stretches }) => [name, stretches.length])).toEqual([
    ['m1', 1],
    ['m2', 2],
    ['m3', 0],
  ]);
  expect(lanes[0]?.stretches[0]).toEqual({ from: 0, width: 0.5 });
  expect(gaps).toHaveLength(1);
  expect(gaps[0]?.from).toBe(0.5);
  const young = {
    sinceMs: nowMs - 1_000,
    reigns: [{ term: 1, name: 'gone', fromMs: nowMs - 500, untilMs: nowMs - 100 }],
  };
  const first = timelineOf({ leaders: young, nowMs }, ['m1']);
  expect([nowMs - first.fromMs, first.lanes.map(({ name }) => name), first.gaps.length]).toEqual([
    60_000,
    ['m1', 'gone'],
    1,
  ]);
});

test('leader changes are listed newest first, with the time without a leader', () => {
  expect(describeChanges(leaders, 3).map(({ text }) => text)).toEqual([
    'm2 was re-elected immediately',
    'm2 took over from m1 after 180 ms without a leader',
    'm1 took over from old immediately',
  ]);
  expect(describeChanges(leaders, 9).at(-1)?.text).toBe('old is the earliest known leader');
});

const certificate = (name: string, days: number) => ({
  name,
  kind: 'node',
  beginsMs: nowMs - 300 * dayMs,
  endsMs: nowMs + days * dayMs,
});
const certificates: Certificates = {
  nowMs,
  authorities: [{ ...certificate('ca', 3_000), signs: true }],
  members: [certificate('n1', 300), certificate('n2', 200)],
  unknown: [],
};

test('certificate advice reports a healthy state, or names the overdue certificates and what to do', () => {
  expect(adviseOnCertificates(certificates)).toEqual([
    { tone: 'good', text: 'The cluster CA expires in 8y80d.' },
    { tone: 'good', text: 'The masters renew 2 certificates automatically. The earliest expires in 200d.' },
  ]);
  const members = [
    certificate('n1', -2),
    certificate('n2', 20),
    ...['a', 'b', 'c', 'd', 'e'].map((name) => certificate(name, 1)),
  ];
  const said = adviseOnCertificates({ ...certificates, members, unknown: ['x'] }).slice(1);
  expect(said.map(({ tone }) => tone)).toEqual(['bad', 'busy', 'busy', 'busy', 'busy', 'bad', 'busy']);
  expect(said[0]).toMatchObject({
    text: 'The certificate of node n1 expired 2d ago.',
    todo: expect.stringContaining('enrol'),
  });
  expect(said[5]?.text).toBe('2 more certificates need renewal.');
});
