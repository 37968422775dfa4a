import { expect, test } from 'vitest';
import { sourceOptionsOf } from './consistency.ts';

const optionsOf = (values: Record<string, string>) => {
  const annotations = Object.entries(values).map(([name, value]) => [`backup.trimast.io/${name}`, value]);
  return sourceOptionsOf({ metadata: { annotations: Object.fromEntries(annotations) } });
};

test("sourceOptionsOf reads the claim's annotations, and limits the pause to 5 s by default", () => {
  expect(optionsOf({})).toEqual({ maxPauseMs: 5_000 });
  const live = { consistency: 'live', 'live-directory': 'dump', 'max-pause': '2m' };
  expect(optionsOf(live)).toEqual({ consistency: 'live', directory: 'dump', maxPauseMs: 120_000 });
});

test.each([
  [{ consistency: 'Live' }, 'consistency must be'],
  [{ 'max-pause': 'long' }, 'max-pause must be'],
  [{ 'max-pause': '2h' }, 'max-pause must be'],
  [{ 'live-directory': 'dump' }, 'needs backup.trimast.io/consistency=live'],
  [{ consistency: 'live', 'live-directory': '..' }, 'must be a top-level directory name'],
  [{ consistency: 'live', 'live-directory': 'a/b' }, 'must be a top-level directory name'],
])('sourceOptionsOf refuses %j', (values, message) => {
  expect(() => optionsOf(values)).toThrow(message);
});
