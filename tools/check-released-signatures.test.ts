import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { problemsOf } from './check-released-signatures.ts';
import { compareSignatures, type Incompatibility } from './released-signatures/compare.ts';

type Change = readonly [name: string, released: string, current: string];

const fn = (signature: string) => `export function f${signature} {\n  throw new Error();\n}\n`;
const options = (fields: string) => `export interface Options { ${fields} }\n${fn('(options: Options): void')}`;
const result = (fields: string) => `export interface Result { ${fields} }\n${fn('(): Result')}`;
const union = (values: string) => `export type Kind = ${values};\n${fn('(kind: Kind): Kind')}`;
const handle = (fields: string) => `export interface Handle { ${fields} }\n${fn('(handle: Handle): Handle')}`;
const klass = (...heads: string[]) =>
  `export class C {\n  #state = 0;\n${heads.map((head) => `  ${head} {\n    throw new Error();\n  }\n`).join('')}}\n${fn('(c: C): C')}`;
const declared = (parameters: string) => `export declare function f(${parameters}): void;\n`;

const incompatible: Change[] = [
  ['a new required parameter', fn('(a: string): void'), fn('(a: string, b: number): void')],
  ['a removed parameter', fn('(a: string, b?: number): void'), fn('(a: string): void')],
  ['a parameter of another type', fn('(a: Set<number>): void'), fn('(a: number[]): void')],
  ['a result of another type', fn('(): string'), fn('(): { text: string }')],
  ['a function that became asynchronous', fn('(): string'), fn('(): Promise<string>')],
  ['a new required option', options('a: string'), options('a: string; b: number')],
  ['a removed field of a result', result('a: string; b: number'), result('a: string')],
  ['a removed alternative of a union', union("'a' | 'b'"), union("'a'")],
  ['a removed member of a provided type', handle('a: string; b: number'), handle('a: string')],
  ['a removed method', klass('m(): void', 'n(): void'), klass('m(): void')],
  ["a method's narrowed parameter", klass('m(a: string | number): void'), klass('m(a: string): void')],
  ["a static method's new parameter", klass('static m(): void'), klass('static m(a: string): void')],
  ["a constructor's new parameter", klass('constructor()'), klass('constructor(a: string)')],
  ['a constant of another type', 'export const f = 1;\n', "export const f = '1';\n"],
  ["an arrow function's removed parameter", 'export const f = (a: 1, b: 2) => a;\n', 'export const f = (a: 1) => a;\n'],
  ["an entry point's parameter of another type", declared('a?: string'), declared('a?: number')],
];

const compatible: Change[] = [
  ["an entry point's new optional parameter", declared('a: string'), declared('a: string, b?: number')],
  ['a new optional parameter', fn('(a: string): void'), fn('(a: string, b = 1): void')],
  ['a wider parameter', fn('(a: string): void'), fn('(a: string | number): void')],
  ['a new optional option', options('a: string'), options('a: string; b?: number')],
  ['a new field of a result', result('a: string'), result('a: string; b: number')],
  ['a result in place of none', fn('(): Promise<void>'), fn('(): Promise<number>')],
  ['a new alternative of a union', union("'a' | 'b'"), union("'a' | 'b' | 'c'")],
  ['a new member of a provided type', handle('a: string'), handle('a: string; b: number')],
  ['a new method', klass('m(): this'), klass('m(): this', 'n(): void')],
  [
    'a field of a constant with another value',
    'export const f = {\n  a: 1,\n} as const;\n',
    'export const f = {\n  a: 2,\n} as const;\n',
  ],
  ['a constant with another value', 'export const f = 1;\n', 'export const f = 2;\n'],
  [
    'an overload that keeps the released form',
    fn('(a: string): string'),
    `export function f(a: string): string;\nexport function f(a: 1, b: 2): 3;\n${fn('(..._: unknown[]): unknown')}`,
  ],
];

const changes = [...incompatible, ...compatible];
const pathOf = (name: string) =>
  `src/change-${changes.findIndex((change) => change[0] === name)}.${name.includes('entry point') ? 'd.mts' : 'ts'}`;
let found: Incompatibility[];

beforeAll(() => {
  const root = mkdtempSync(join(tmpdir(), 'trimast-current-'));
  mkdirSync(join(root, 'src'));
  const manifest = '{ "type": "module" }';
  writeFileSync(join(root, 'package.json'), manifest);
  for (const [name, , current] of changes) writeFileSync(join(root, pathOf(name)), current);
  const released = new Map(changes.map(([name, text]) => [pathOf(name), text])).set('package.json', manifest);
  const provided = changes.map(([name]) => `${pathOf(name)}#Handle`);
  found = compareSignatures(new Map([['r1', released]]), root, () => ({ provided, open: [] }));
  return () => rmSync(root, { recursive: true });
});

const foundIn = (name: string) => found.filter(({ subject }) => subject.startsWith(pathOf(name)));

test.each(incompatible)('%s fails the check', (name) => {
  expect(problemsOf(['r1'], foundIn(name), [])).toEqual([expect.stringContaining('is incompatible with release r1')]);
});

test.each(compatible)('%s passes the check', (name) => {
  expect(foundIn(name)).toEqual([]);
});

test('an exception covers only its releases, and fails the check once it is not needed', () => {
  const exceptions = [{ releases: ['r1'], exports: ['src/a.ts#f'], reason: 'A test.' }];
  const broken = (release: string) => ({ release, subject: 'src/a.ts#f', reasons: [] });
  expect(problemsOf(['r1', 'r2'], [broken('r1')], exceptions)).toEqual([]);
  expect(problemsOf(['r1', 'r2'], [broken('r1'), broken('r2')], exceptions)).toEqual([
    expect.stringContaining('release r2'),
  ]);
  expect(problemsOf(['r1', 'r2'], [], exceptions)).toEqual([expect.stringContaining('needs no exception')]);
});
