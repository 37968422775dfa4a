import { existsSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { allowedSkips } from './allowed-skips.ts';
import { root } from './files.ts';
import { emptyResult, summarize } from './results.ts';

const result = { ...emptyResult('a.test.ts'), passed: 2, skipped: ['in Go'] };

test.each([
  ['a.test.ts', /Go/, true, true, '2 passed, 0 failed, 1 skipped'],
  ['a.test.ts', /Java/, true, false, '2 passed, 1 failed, 0 skipped'],
  ['b.test.ts', /Go/, true, false, '2 passed, 1 failed, 0 skipped'],
  ['b.test.ts', /Go/, false, true, '2 passed, 0 failed, 1 skipped'],
])(
  'with an allowed skip for file %s and test %s, and strict set to %s, a run with a skipped test gets the expected verdict and counts',
  (file, name, strict, ok, counts) => {
    expect(summarize([result], [{ file, test: name, reason: 'no compiler' }], strict)).toMatchObject({ ok, counts });
  },
);

test("a failure in a file counts once, and that file's skipped test does not count as failed", () => {
  const summary = summarize([{ ...result, failures: ['no cluster'] }], [], true);
  expect(summary).toMatchObject({ ok: false, counts: '2 passed, 1 failed, 1 skipped' });
  expect(summary.details).toContain('no cluster');
});

test('a test run fails if no test passed', () => {
  expect(summarize([], [], false).ok).toBe(false);
});

test('every allowed skip names an existing file', () => {
  expect(allowedSkips.filter(({ file }) => !existsSync(join(root, file)))).toEqual([]);
});

test('property tests draw the same inputs every time', () => {
  expect(fc.sample(fc.integer(), 20)).toEqual(fc.sample(fc.integer(), 20));
});
