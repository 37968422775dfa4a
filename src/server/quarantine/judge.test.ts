import { expect, test } from 'vitest';
import { Judge, type Sample } from './judge.ts';

const MiB = 2 ** 20;
const idle = { turn: 1, work: 'a', userCpuMs: 0, memoryBytes: 0, availableBytes: 4096 * MiB, heapUsedBytes: 50 * MiB };
const renewed = (times: number) => Array.from({ length: times }, () => 'suspected');

test.each<[string, (at: number) => Partial<Sample>, string[]]>([
  ['an endless loop', (at) => ({ userCpuMs: at * 50 }), ['suspected', 'fatal']],
  ['an endless loop on a starved CPU', (at) => ({ userCpuMs: at * 5 }), [...renewed(9), 'fatal']],
  ['runaway allocation', (at) => ({ userCpuMs: at, memoryBytes: at * 20 * MiB }), ['suspected', 'fatal']],
  ['a second of work on a starved CPU', (at) => ({ userCpuMs: at }), renewed(10)],
  ['a pause of the VM that is booked as CPU time', (at) => ({ userCpuMs: at > 0 ? 600_000 : 0 }), ['suspected']],
  ['a hanging disk while another thread allocates', (at) => ({ memoryBytes: at * MiB }), []],
  ['long work that yields', (at) => ({ userCpuMs: at * 50, turn: at >> 2 }), []],
  ['many objects in one turn', (at) => ({ userCpuMs: at * 50, work: String(at >> 2) }), []],
  ['a heap that was full before', (at) => ({ userCpuMs: at * 50, heapUsedBytes: 490 * MiB }), []],
])('Judge reports the expected findings for %s', (_, sampleAt, expected) => {
  const judge = new Judge(512 * MiB);
  const findings = Array.from({ length: 1_000 }, (_, at) => judge.observe({ ...idle, ...sampleAt(at) }));
  expect(findings.flatMap((finding) => finding?.state ?? [])).toEqual(expected);
});
