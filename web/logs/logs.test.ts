import { expect, test } from 'vitest';
import { readStyles } from './ansi.ts';
import { attemptOf, containersOf, type Pod, stillness } from './attempts.ts';
import { findHits, pieces } from './find.ts';
import { lineLayout } from './layout.ts';
import { readLine, timeOf } from './line.ts';
import { LineStore } from './line-store.ts';
import { Overlap } from './overlap.ts';

const at = (fraction: string, text = 'x') => `2026-01-02T03:04:05.${fraction}Z ${text}`;
const origin = { pod: 'p', container: 'c' };

test('timestamps keep sub-millisecond precision, and never decrease within a log', () => {
  expect(timeOf('2026-01-02T03:04:05.123750000Z') - timeOf('2026-01-02T03:04:05.123Z')).toBeCloseTo(0.75, 3);
  expect(timeOf('2026-01-02T05:04:05.1+02:00')).toBe(timeOf('2026-01-02T03:04:05.100Z'));
  const first = readLine(origin, at('5', 'a'), 0);
  expect(readLine(origin, at('4', 'b'), first.timeMs)).toMatchObject({ timeMs: first.timeMs, text: 'b' });
  expect(readLine(origin, 'no stamp', 7)).toMatchObject({ timeMs: 7, stamp: '', text: 'no stamp' });
});

test('colors become styled ranges, and other control characters are made visible', () => {
  const { text, styles } = readStyles('\x1b[1;31mERROR\x1b[0m <b>no\x1b[2J markup\x07\r');
  expect(text).toBe('ERROR <b>no^[[2J markup^G');
  expect(styles).toEqual([{ from: 0, until: 5, className: 'ansi-red bold' }]);
  const classes = (codes: string) => readStyles(`\x1b[${codes}mx`).styles[0]?.className;
  expect(['38;5;196', '38;2;20;200;30', '38;5;250', '48;5;1;33', '94'].map(classes)).toEqual([
    'ansi-red',
    'ansi-green',
    undefined,
    'ansi-yellow',
    'ansi-blue',
  ]);
});

test('a resumed log has no duplicate lines, even if many have the same timestamp', () => {
  const overlap = new Overlap();
  expect(overlap.since).toBeUndefined();
  overlap.begin();
  const known = [at('1'), at('2000001'), at('2000001'), at('2000002', 'y')];
  expect(overlap.take(known)).toEqual({ fresh: known, isGap: false });
  expect(overlap.since).toBe('2026-01-02T03:04:05.200Z');
  // Split the repeated lines into batches at different points.
  for (const parts of [[1, 2], [3], [4]]) {
    overlap.begin();
    const again = [...known.slice(1), at('3', String(parts))];
    const taken: string[] = [];
    let from = 0;
    for (const until of [...parts, again.length]) {
      taken.push(...overlap.take(again.slice(from, until)).fresh);
      from = until;
    }
    expect(taken).toEqual([at('3', String(parts))]);
    known.splice(0, known.length, at('0'), at('3', String(parts)));
  }
});

test('a gap is reported only if unread lines may have been rotated away', () => {
  const overlap = new Overlap();
  overlap.take([at('2', 'a'), at('2', 'b'), at('2', 'c')]);
  overlap.begin();
  expect(overlap.take([at('2', 'b'), at('2', 'c'), at('3')])).toEqual({ fresh: [at('3')], isGap: false });
  overlap.begin();
  expect(overlap.take([at('9')])).toEqual({ fresh: [at('9')], isGap: true });
  overlap.begin();
  expect(overlap.take([at('9'), at('95')])).toEqual({ fresh: [at('95')], isGap: false });
});

test('lines of several logs are ordered by time, and only the newest are kept', () => {
  const store = new LineStore({ lines: 4, characters: 1_000 });
  const add = (pod: string, ...seconds: string[]) =>
    store.add(seconds.map((second) => readLine({ ...origin, pod }, at(second, `${pod}${second}`), 0)));
  add('a', '1', '3', '5');
  add('b', '2', '3', '6');
  expect(store.lines.map(({ text }) => text)).toEqual(['a3', 'b3', 'a5', 'b6']);
  expect(store.dropped).toBe(2);
  store.add([readLine(origin, at('7', 'z'.repeat(999)), 0)]);
  expect([store.lines.length, store.dropped]).toEqual([1, 6]);
});

test('search ignores case, and highlights matches across color boundaries', () => {
  const lines = ['an Error', 'none', 'error, ERROR'].map((text) => readLine(origin, at('1', text), 0));
  expect(findHits(lines, 'error')).toEqual([0, 2]);
  expect(findHits(lines, '.*')).toEqual([]);
  const { text, styles } = readStyles('\x1b[31merror\x1b[0m, no');
  expect(pieces(text, styles, 'r, n')).toEqual([
    { text: 'erro', className: 'ansi-red', isHit: false },
    { text: 'r', className: 'ansi-red', isHit: true },
    { text: ', n', className: '', isHit: true },
    { text: 'o', className: '', isHit: false },
  ]);
});

test('the height of a wrapped line depends on its length', () => {
  const plain = lineLayout([5, 25, 0], undefined, 10);
  expect([plain.heightPx, plain.topOf(2), plain.lineAt(19)]).toEqual([30, 20, 1]);
  const wrapped = lineLayout([5, 25, 0], 10, 10);
  expect([wrapped.heightPx, wrapped.topOf(2), wrapped.lineAt(39), wrapped.lineAt(40)]).toEqual([50, 40, 1, 2]);
});

test("a container has a log only once it has started, and a waiting container's reason is shown", () => {
  const state = { waiting: { reason: 'CrashLoopBackOff' } };
  const pod: Pod = {
    metadata: { name: 'p', uid: 'u', annotations: { 'kubectl.kubernetes.io/default-container': 'b' } },
    spec: { containers: [{ name: 'a' }, { name: 'b' }], initContainers: [{ name: 'i' }] },
    status: { containerStatuses: [{ name: 'b', containerID: 'containerd://1', restartCount: 2, state }] },
  };
  expect(containersOf(pod)).toEqual(['b', 'a', 'i']);
  expect(attemptOf(pod, 'a')).toBeUndefined();
  expect(attemptOf(pod, 'b')).toMatchObject({ id: 'u/b/containerd://1', restarts: 2, isRunning: false });
  expect(stillness(pod, 'b')).toBe('The container is waiting to start (CrashLoopBackOff)');
});
