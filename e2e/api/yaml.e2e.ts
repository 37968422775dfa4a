/**
 * Checks that Trimast and kubectl agree on thousands of generated YAML scalars, in both directions. Needs no cluster.
 */
import { execFileSync } from 'node:child_process';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readYaml, writeYaml } from '../../src/lib/yaml/index.ts';

const runs = 3_000;
const seed = 2026;

/** Parses the documents with kubectl, which needs no server for this. */
function readByKubectl(documents: readonly string[]): unknown[] {
  const head = (index: number) => `apiVersion: example.com/v1\nkind: Thing\nmetadata: {name: t${index}}\n`;
  const text = documents.map((document, index) => head(index) + document).join('\n---\n');
  const args = ['annotate', '--local', '-f', '-', 'read=yes', '-o', 'json'];
  const output = execFileSync('kubectl', args, { input: text, encoding: 'utf8', maxBuffer: 2 ** 28 });
  return output
    .split(/(?<=^\})\n/m)
    .filter((part) => part.trim() !== '')
    .map((part) => (JSON.parse(part) as { spec?: unknown }).spec);
}

const pieces = fc.constantFrom(
  ...[
    '0',
    '1',
    '7',
    '8',
    '9',
    '00',
    '0x',
    '0b',
    '0o',
    '_',
    '.',
    ':',
    '-',
    '+',
    'e',
    'E',
    'a',
    'f',
    'y',
    'n',
    'N',
    'o',
    'O',
  ],
  ...[
    'yes',
    'No',
    'on',
    'OFF',
    'true',
    'null',
    '~',
    '<<',
    '=',
    'inf',
    'nan',
    '2024-01-02',
    '12:30',
    'T',
    'Z',
    ' ',
    '%',
    'é',
  ],
);
const looksLikeSomething = fc.array(pieces, { minLength: 1, maxLength: 5 }).map((parts) => parts.join(''));

test('readYaml parses plain scalars to the same values as kubectl', () => {
  const plain = fc
    .sample(looksLikeSomething, { numRuns: runs, seed })
    .map((text) => text.trim())
    .filter((text) => isPlain(text));
  expect(plain.length).toBeGreaterThan(runs / 2);
  const theirs = readByKubectl(plain.map((text) => `spec:\n  v: ${text}\n`));
  const differing = plain
    .map((text, index) => ({
      text,
      ours: (readYaml(`v: ${text}`) as { v: unknown }).v,
      theirs: (theirs[index] as { v: unknown }).v,
    }))
    .filter(({ ours, theirs: value }) => !Object.is(ours, value) && ours !== value);
  expect(differing).toEqual([]);
});

test('kubectl reads the strings that writeYaml writes unchanged', () => {
  const texts = fc.sample(fc.oneof(looksLikeSomething, fc.string(), fc.string({ unit: 'grapheme' })), {
    numRuns: runs,
    seed,
  });
  const theirs = readByKubectl(texts.map((text) => writeYaml({ spec: { [text]: text } })));
  expect(theirs).toEqual(texts.map((text) => ({ [text]: text })));
});

/** Whether `text` can be written without quotes as a YAML scalar that JSON can represent. */
function isPlain(text: string): boolean {
  if (text === '' || /^[-?:](\s|$)|^[%=]|: |:$|^\+?-?\.(inf|nan)$/i.test(text)) return false;
  try {
    readYaml(`v: ${text}`);
    return true;
  } catch {
    return false;
  }
}
