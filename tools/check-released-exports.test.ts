import { expect, test } from 'vitest';
import { missingExports, missingPaths, missingTypes } from './check-released-exports.ts';

const modules = (files: Record<string, string>) => new Map(Object.entries(files));
const released = modules({ 'src/a.ts': 'export class Old {}\nexport async function* walk() {}\nexport type T = 1;' });

test('a module that moved without a forwarding module is reported', () => {
  expect(missingExports(released, modules({ 'src/b/a.ts': released.get('src/a.ts')! }))).toEqual([
    'src/a.ts#Old',
    'src/a.ts#walk',
  ]);
});

test('wildcard and aliased re-exports count, but a type-only export does not replace a value', () => {
  const moved = { 'src/b/a.ts': 'export class New {}\nexport function walk() {}' };
  const forward = (names: string) => `export { ${names} } from './b/a.ts';\nexport * from './b/a.ts';`;
  expect(missingExports(released, modules({ ...moved, 'src/a.ts': forward('New as Old') }))).toEqual([]);
  expect(missingExports(released, modules({ ...moved, 'src/a.ts': forward('type New as Old') }))).toEqual([
    'src/a.ts#Old',
  ]);
});

test('a removed module is reported even if it had only types, and so is a removed entry point', () => {
  const manifest = (...names: string[]) => JSON.stringify({ exports: Object.fromEntries(names.map((n) => [n, n])) });
  const before = { 'src/types.ts': 'export type T = 1;', 'package.json': manifest('./client', './*') };
  expect(missingPaths(modules(before), modules(before))).toEqual([]);
  expect(missingPaths(modules(before), modules({ 'package.json': manifest('./client') }))).toEqual([
    'src/types.ts',
    'trimast/*',
  ]);
});

test('a type that is no longer exported is reported, however it was exported', () => {
  const types = { 'src/b.ts': 'export interface B {}' };
  const forms = "export type A = 1;\nexport type { C } from './c.ts';\nexport { type D as E } from './d.ts';";
  const before = modules({ ...types, 'src/a.ts': `${forms}\nexport type * from './b.ts';` });
  const after = (text: string) => modules({ ...types, 'src/a.ts': text });
  expect(missingTypes(before, after('type A = 1;'))).toEqual(['A', 'C', 'E', 'B'].map((name) => `src/a.ts#${name}`));
  expect(missingTypes(before, after("export class A {}\nexport type { C, E };\nexport * from './b.ts';"))).toEqual([]);
});
