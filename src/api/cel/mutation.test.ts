import { expect, test } from 'vitest';
import { admissionEnvironment, compileAdmission } from './admission.ts';
import { misplacedTypes, mutationResults, patchTypes } from './mutation.ts';

const environment = admissionEnvironment({ structs: patchTypes });
const compile = (patchType: string, expression: string) =>
  compileAdmission(expression, environment, [mutationResults.get(patchType)!]);
const misplaced = (expression: string) =>
  misplacedTypes(compile('ApplyConfiguration', expression).run({ object: { a: 1 } }).value);

test('an expression must evaluate to the type that its patch type requires', () => {
  const patch = '[1, 2].map(i, JSONPatch{op: "add", path: "/a/" + string(i), value: Object.a{b: i}})';
  expect(compile('JSONPatch', patch).evaluate({})).toEqual([
    { op: 'add', path: '/a/1', value: { b: 1 } },
    { op: 'add', path: '/a/2', value: { b: 2 } },
  ]);
  expect(() => compile('JSONPatch', 'Object{}')).toThrow('must evaluate to list(JSONPatch) but got Object');
  expect(() => compile('ApplyConfiguration', 'Object.spec{}')).toThrow('must evaluate to Object but got Object.spec');
  expect(() => compile('JSONPatch', '[JSONPatch{operation: "add"}]')).toThrow("undefined field 'operation'");
});

test('type names must match their field path, ignoring lists and maps', () => {
  expect(misplaced('Object{a: [Object.a{b: {"x": Object.a.b{}}}], c: object.a}')).toEqual([]);
  expect(misplaced('Object{a: [Object.b{}], b: Object.b{c: Object.c{}}}')).toEqual([
    'unexpected type name "Object.b", expected "Object.a", which matches field name path from root Object type',
    'unexpected type name "Object.c", expected "Object.b.c", which matches field name path from root Object type',
  ]);
});
