/** Tests the rule by which transcripts are compared, so that a replay cannot pass by hiding a difference. */
import { resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { jsonLines, textLines } from './normalize.ts';
import { Session } from './session.ts';
import { compare, formatTranscript, parseTranscript, type Step } from './transcript.ts';

const changes = (released: string[], replayed: string[], mayGrow = false) =>
  compare(parseTranscript(formatTranscript('abc', [{ title: 'step', lines: released, comment: 'error' }])), [
    { title: 'step', lines: replayed, mayGrow },
  ]).map(({ line }) => line);
const jsonChanges = (released: unknown, replayed: unknown) =>
  changes(jsonLines(released, ['pid'], []), jsonLines(replayed, ['pid'], []), true);

test('a changed, missing or moved line is a difference, and so is an added one unless the step may grow', () => {
  expect(changes(['a', '', '$ b'], ['a', '', '$ b'])).toEqual([]);
  expect(changes(['a', 'b'], ['a', 'B'], true)).toEqual(['- b']);
  expect(changes(['a', 'a'], ['a'], true)).toEqual(['- a']);
  expect(changes(['a', 'b'], ['b', 'a'], true)).toEqual(['- a']);
  expect(changes(['a'], ['a', 'b'])).toEqual(['+ b']);
  expect(changes(['a'], ['a', 'b'], true)).toEqual([]);
});

test('a step that only one side has is a difference', () => {
  expect(compare([{ title: 'a', lines: [] }], [{ title: 'b', lines: [] }])).toHaveLength(2);
});

test('JSON may gain fields, but not array items, and a varying field keeps its type', () => {
  expect(jsonChanges({ b: {}, pid: 1 }, { a: 1, b: { c: 2 }, pid: 2 })).toEqual([]);
  expect(jsonChanges({ b: {} }, {})).toEqual(['- .b = {}']);
  expect(jsonChanges({ items: [1] }, { items: [1, 2] })).toEqual(['- .items.length = 1']);
  expect(jsonChanges({ pid: 1 }, { pid: '1' })).toEqual(['- .pid = <number>']);
});

test('only the named columns of a table are masked', () => {
  expect(textLines('NAME      PID     TERM\nmaster    12345   2\n\nlog: a    12345\n', ['PID'], [])).toEqual([
    'NAME  PID  TERM',
    'master  <varies>  2',
    '',
    'log: a  12345',
  ]);
});

test.each([
  ['AGE', '2m3s', '2 minutes'],
  ['AGE', '5d', '<unknown>'],
  ['REVISION', '1234', '1,234'],
  ['PID', '77', 'undefined'],
  ['SIZE', '1.5 MiB', '1572864'],
  ['UNTIL (UTC)', '2027-01-02 03:04', 'Jan 2'],
])('a cell of the column %s is masked only in its released format', (heading, released, changed) => {
  const row = (cell: string) => textLines(`NAME  ${heading}\nweb   ${cell}\n`, [heading], [])[1];
  expect([row(released), row(changed)]).toEqual(['web  <varies>', `web  ${changed}`]);
});

test.each([
  ['certs', 'settled'],
  ['volume list -o json', 'settled'],
  ['certs rotate', 'early'],
  ['delete pod list', 'early'],
])('a replay repeats "%s" only if it is read-only', async (command, expected) => {
  const outputs = ['early', 'settled'];
  class ScriptedSession extends Session {
    protected override execute = async () => ({ code: 0, stdout: outputs.shift()!, stderr: '' });
  }
  const root = resolve(import.meta.dirname, '../..');
  const isReleased = ({ lines }: Step) => lines.includes('settled');
  const session = new ScriptedSession({ commit: '21eb6bf', root, dir: '/nonexistent', isReleased }, 'section');
  onTestFinished(() => session.close());
  await session.cli(command);
  expect(session.steps.map(({ lines }) => lines)).toEqual([['[exit 0]', expected]]);
});
