import { expect, test } from 'vitest';
import { entriesOf } from './entries.ts';
import { changeOfDrafts, isOutdated, withDraft, withoutStringData } from './entry-drafts.ts';
import { hideSecrets } from './hide-secrets.ts';
import { propose } from './own-change.ts';

const map = (data?: Record<string, string>) => ({ metadata: { name: 'app' }, ...(data && { data }) });
const entry = (data: Record<string, string>, key: string) => entriesOf(map(data), false).find((one) => one.key === key);
const conflictsOf = (drafts: Parameters<typeof changeOfDrafts>[2], now: ReturnType<typeof map>) =>
  propose(changeOfDrafts(now, false, drafts), now).conflicts.map(({ field }) => field);

test("a key that someone else changed after the user's first edit is a conflict, also after further edits and a reload", () => {
  const first = withDraft([], 'a', { text: 'm' }, entry({ a: '1' }, 'a'));
  const theirs = { a: '2', b: 'new' };
  const drafts = JSON.parse(JSON.stringify(withDraft(first, 'a', { text: 'mine' }, entry(theirs, 'a'))));
  expect(isOutdated(drafts[0], entry(theirs, 'a'))).toBe(true);
  expect(conflictsOf(drafts, map(theirs))).toEqual(['data.a']);
  const change = changeOfDrafts(map(theirs), false, drafts);
  expect(propose(change, map(theirs)).after).toEqual(map({ a: 'mine', b: 'new' }));
  expect(propose(change, map(theirs), 'theirs').patch).toEqual([]);
});

test('adding or removing a key conflicts with a concurrent change of that key, and adding one does not conflict with another new key', () => {
  const added = withDraft([], 'b', { text: 'mine' }, undefined);
  expect(conflictsOf(added, map({ b: 'theirs' }))).toEqual(['data.b']);
  expect(conflictsOf(added, map({ c: 'theirs' }))).toEqual([]);
  expect(conflictsOf(withDraft([], 'a', undefined, entry({ a: '1' }, 'a')), map({ a: '2' }))).toEqual(['data.a']);
  expect(conflictsOf(withDraft([], 'a', { text: 'x' }, entry({ a: '1' }, 'a')), map())).toEqual(['data']);
});

test("choosing the server's values for conflicts still saves the changes that do not conflict", () => {
  const change = { base: map({ a: '1', b: '1' }), mine: map({ a: 'mine', b: 'mine' }) };
  expect(propose(change, map({ a: 'theirs', b: '1' }), 'theirs').after).toEqual(map({ a: 'theirs', b: 'mine' }));
});

test('stringData counts as an edit of data, and an emptied secret value is named in the diff', () => {
  expect(withoutStringData({ data: { a: 'QQ==', b: 'QQ==' }, stringData: { a: 'B' } })).toEqual({
    data: { a: 'Qg==', b: 'QQ==' },
  });
  expect(hideSecrets(map({ a: 'QQ==' }), map({ a: '' }))[1]).toEqual(map({ a: '(empty)' }));
});
