import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { contradicts, StatusCorrections } from './stored-status.ts';

const ready = (status: string) => ({ conditions: [{ type: 'Ready', status }] });

it.each([
  [ready('False'), ready('True'), true],
  [ready('True'), ready('False'), true],
  [ready('True'), ready('True'), false],
  [ready('Unknown'), ready('True'), false],
  [{}, ready('True'), false],
  [{ volumesInUse: ['a'] }, {}, true],
  [{}, { volumesInUse: ['a'] }, true],
  [{ volumesInUse: ['a'] }, { volumesInUse: ['a'] }, false],
])('stored %j contradicts reported %j: %s', (stored, reported, expected) => {
  expect(contradicts(stored, reported)).toBe(expected);
});

it.each([
  ['readiness', ready('False'), 1],
  ['volumes', { volumesInUse: ['a'] }, 0],
])('corrects repeatedly overwritten %s every five seconds, and warns only of readiness', (_title, status, warnings) => {
  const clock = new ManualClock();
  const warn = vi.fn();
  const corrections = new StatusCorrections(clock, Object.assign(Object.create(silentLogger), { warn }));
  let sent = 0;
  for (let second = 0; second < 50; second++) {
    corrections.observe({ status }, ready('True'));
    if (corrections.take()) sent++;
    else expect(corrections.dueInMs).toBe((5 - (second % 5)) * 1_000);
    clock.advance(1_000);
  }
  expect(sent).toBe(10);
  expect(warn).toHaveBeenCalledTimes(warnings);
});

it('reports once when the Node was registered again', () => {
  const corrections = new StatusCorrections(new ManualClock(), silentLogger);
  const takeAfter = (uid?: string) => {
    corrections.observe(uid === undefined ? undefined : { metadata: { uid } }, {});
    return corrections.take();
  };
  expect(['a', 'a', undefined, 'b', 'b'].map(takeAfter)).toEqual([false, false, false, true, false]);
});
