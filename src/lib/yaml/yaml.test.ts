import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readDocuments, readYaml, writeYaml } from './index.ts';

test.each([
  ['0400', 256],
  ['0o17', 15],
  ['0x1F', 31],
  ['0b11', 3],
  ['-0b11', -3],
  ['08', 8],
  ['1_000', 1000],
  ['+5', 5],
  ['1e3', 1000],
  ['.5', 0.5],
  ['2e848593', '2e848593'],
  ['-1e999', '-1e999'],
  ['1e-999', 0],
  ['1.', 1],
  ['18446744073709551616', 18446744073709552000],
  ['yes', true],
  ['y', true],
  ['Off', false],
  ['nO', 'nO'],
  ['~', null],
  ['', null],
  ['12:30:45', '12:30:45'],
  ['2024-01-01', '2024-01-01'],
  ['1.2.3', '1.2.3'],
  ['0x', '0x'],
  ['10.0.0.1', '10.0.0.1'],
  ['-', null],
])('the plain scalar %s is read as kubectl reads it', (text, value) => {
  if (text === '-') expect(readYaml('a:\n- ')).toEqual({ a: [null] });
  else expect(readYaml(`a: ${text}`)).toEqual({ a: value });
});

test('quotes and tags override implicit typing', () => {
  expect(readYaml('{a: "0400", b: !!str yes, c: !!float 3, d: !!binary aGk=}')).toEqual({
    a: '0400',
    b: 'yes',
    c: 3,
    d: 'hi',
  });
  expect(() => readYaml('a: !!int yes')).toThrow('cannot decode "yes" as a !!int');
  expect(() => readYaml('a: .nan')).toThrow('not a valid JSON number');
});

test('keys become strings, and __proto__ is an ordinary key', () => {
  expect(readYaml('1: a\nyes: b\n0400: c')).toEqual({ 1: 'a', true: 'b', 256: 'c' });
  expect(JSON.stringify(readYaml('__proto__: {x: 1}'))).toBe('{"__proto__":{"x":1}}');
  expect(() => readYaml('~: a')).toThrow('cannot be a key');
});

test('merge keys: later keys win, the first of a list wins, and a quoted << is an ordinary key', () => {
  const text = 'a: &a {x: 1, w: 1}\nb: &b {x: 2, z: 2}\nc:\n  w: 0\n  <<: [*a, *b]\n  z: 3\nd: {"<<": 4}';
  expect(readYaml(text)).toMatchObject({ c: { x: 1, w: 1, z: 3 }, d: { '<<': 4 } });
});

test('reads several documents and leaves out the empty ones', () => {
  expect(readDocuments('---\n# nothing\n---\na: 1\n---\n\n---\nb: 2\n').map(({ value }) => value)).toEqual([
    { a: 1 },
    { b: 2 },
  ]);
});

test('accepts LF, CRLF and CR line endings', () => {
  for (const end of ['\n', '\r\n', '\r'])
    expect(readYaml(['# all', 'a: 1', 'b: [2]', ''].join(end))).toEqual({ a: 1, b: [2] });
});

test('a wrapped quoted string may continue at any column, as in kubectl', () => {
  const text = `a:
  - b: 'it''s one,
  two and

three'
    c: "d \\"e\\",
f"
g: 'h
i'
---
j:
    k: 'l
m: ''n''
o'
`;
  expect(readDocuments(text).map(({ value }) => value)).toEqual([
    { a: [{ b: "it's one, two and\nthree", c: 'd "e", f' }], g: 'h i' },
    { j: { k: "l m: 'n' o" } },
  ]);
  expect(() => readYaml("a: 'b\nc: d\n")).toThrow('Missing closing');
});

test.each([
  ['a:\u00a01\nb: 2', 'line 1 has an invisible character that is not a plain space (U+00A0)'],
  ['a:\n \u3000b: 1\n  c: 2', 'line 2 has an invisible character that is not a plain space (U+3000)'],
  ['```yaml\na: 1\n```', 'line 1 is a Markdown code fence'],
  ['a: [\u00a0', 'at line 1'],
])('the text %j is rejected with an error that names the cause', (text, message) => {
  expect(() => readYaml(text)).toThrow(message);
});

test('accepts thousands of aliases, but rejects cycles and exponential expansion', () => {
  const many = `a: &a {x: some text}\nb:\n${'- *a\n'.repeat(5_000)}`;
  expect((readYaml(many) as { b: unknown[] }).b).toHaveLength(5_000);
  expect(() => readYaml('a: &a [*a]')).toThrow('contains itself');
  const levels = Array.from({ length: 9 }, (_, i) => `l${i + 1}: &l${i + 1} [${`*l${i},`.repeat(9)}]`);
  expect(() => readYaml(`l0: &l0 lol\n${levels.join('\n')}`)).toThrow('excessive aliasing');
});

test('quotes a hash that other parsers would read as an infinite number', () => {
  expect(writeYaml({ tag: '2e848593' })).toBe('tag: "2e848593"\n');
});

test('escapes characters that kubectl reads as line breaks, also in keys and multi-line strings', () => {
  expect(writeYaml({ 'a\u2028b': 'c\u2029d\ne\u0085' })).toBe('"a\\u2028b": "c\\u2029d\\ne\\u0085"\n');
});

test('written YAML reads back as the same values', () => {
  const words = [
    'on',
    'NO',
    'y',
    '0o17',
    '0400',
    '=',
    '<<',
    '~',
    '',
    '1_0',
    '12:30',
    '2024-01-01',
    '.inf',
    '- a',
    '#',
    'a: b',
  ];
  const text = fc.oneof(fc.constantFrom(...words), fc.string(), fc.string({ unit: 'grapheme' }));
  const json = fc.letrec((tie) => ({
    value: fc.oneof(
      { depthSize: 'small' },
      text,
      fc.integer(),
      fc.boolean(),
      fc.constant(null),
      fc.array(tie('value'), { maxLength: 4 }),
      fc.dictionary(text, tie('value'), { maxKeys: 4 }),
    ),
  })).value;
  fc.assert(
    fc.property(json, (value) => {
      expect(JSON.stringify(readYaml(writeYaml({ value })))).toBe(JSON.stringify({ value }));
    }),
    { seed: 7, numRuns: 500 },
  );
});

test('Unicode line separators are read as kubectl writes them', () => {
  expect(readYaml("data:\n  a: 'x\u2028    y'\n  b: 'x\u2029    ''\u2028'\n")).toEqual({
    data: { a: 'x\u2028y', b: "x\u2029'\u2028" },
  });
  expect(readYaml('a: |\n  x\n\u2028  y\u2028b: 1\n')).toEqual({ a: 'x\n\u2028y\u2028', b: 1 });
  const json = { 'k\u2028': 'x \u2028 y' };
  expect(readYaml(JSON.stringify(json))).toEqual(json);
});
