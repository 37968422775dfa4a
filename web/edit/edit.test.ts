import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { KubernetesObject } from '../api/object.ts';
import { diffLines } from './diff-lines.ts';
import { fieldPath, parseFieldPath } from './field-path.ts';
import { merge } from './merge.ts';
import { propose } from './own-change.ts';
import { type Operation, patchBetween } from './patch.ts';
import { sameValue } from './values.ts';

/**
 * Applies the operations that `patchBetween` produces. As on the server, a test for null matches a missing field.
 *
 * @throws Error if the patch does not apply
 */
function apply(target: unknown, operations: readonly Operation[]): unknown {
  const root: Record<string, unknown> = { root: structuredClone(target) };
  for (const { op, path, value } of operations) {
    const names = `/root${path}`.split('/').map((part) => part.replaceAll('~1', '/').replaceAll('~0', '~'));
    const last = names.pop()!;
    const place = names.slice(1).reduce((at, name) => at[name] as Record<string, unknown>, root);
    if (op === 'test' && !sameValue(place[last] ?? null, value)) throw new Error(`another value at ${path}`);
    if (op === 'remove') delete place[last];
    if (op === 'add' || op === 'replace') place[last] = value;
  }
  return root.root;
}

const web = (image: string, more: object = {}) => ({
  metadata: { name: 'web', labels: { app: 'web' } },
  spec: {
    replicas: 3,
    template: {
      containers: [
        { name: 'side', image: 'log:1' },
        { name: 'main', image },
      ],
    },
    ...more,
  },
});

test('merge keeps concurrent changes to different fields, also within one list', () => {
  const theirs = web('shop:1', { replicas: 5 });
  theirs.spec.template.containers.unshift({ name: 'new', image: 'proxy:1' });
  const { value, conflicts } = merge(web('shop:1'), web('shop:2'), theirs);
  expect(conflicts).toEqual([]);
  const expected = web('shop:2', { replicas: 5 });
  expected.spec.template.containers.unshift({ name: 'new', image: 'proxy:1' });
  expect(value).toEqual(expected);
});

test("merge keeps the user's value if both sides change the same field, and reports the conflict", () => {
  const { value, conflicts } = merge(web('shop:1'), web('shop:2'), web('shop:3'));
  expect(value).toEqual(web('shop:2'));
  const field = 'spec.template.containers.main.image';
  expect(conflicts).toEqual([{ field, base: 'shop:1', mine: 'shop:2', theirs: 'shop:3' }]);
  expect(merge({ a: 1 }, {}, { a: 2 })).toEqual({ value: {}, conflicts: [{ field: 'a', base: 1, theirs: 2 }] });
  expect(merge({}, { l: { a: 1 } }, { l: { b: 2 } })).toEqual({ value: { l: { a: 1, b: 2 } }, conflicts: [] });
});

test("merge keeps a reordering of a list, and appends the other side's new items", () => {
  const list = (names: string) => [...names].map((name) => ({ name }));
  expect(merge(list('abc'), list('cab'), list('abcd')).value).toEqual(list('cabd'));
  expect(merge(list('abc'), list('ac'), list('cba')).value).toEqual(list('ca'));
});

test('a patch touches only the changed fields, and fails if they have changed or moved since', () => {
  const patch = patchBetween(web('shop:1'), web('shop:2'));
  expect(patch.at(-1)).toEqual({ op: 'replace', path: '/spec/template/containers/1/image', value: 'shop:2' });
  const moved = web('shop:1');
  moved.spec.template.containers.reverse();
  expect(apply(web('shop:1', { replicas: 9 }), patch)).toEqual(web('shop:2', { replicas: 9 }));
  for (const other of [web('shop:3'), moved]) expect(() => apply(other, patch)).toThrow();
  expect(() => apply({ a: 1 }, patchBetween({}, { a: 2 }))).toThrow();
});

const value = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 2 },
    fc.constantFrom('a', 'b', 1, 2, true),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom('name', 'a/b', 'c~d', 'type'), tie('value'), { noNullPrototype: true }),
  ),
})).value;
const object = fc.dictionary(fc.constantFrom('name', 'spec', 'x/y'), value, { noNullPrototype: true });

test('for any two objects, the patch turns one into the other, and merging with an unchanged side keeps the changed one', () => {
  fc.assert(
    fc.property(object, object, (from, to) => {
      expect(apply(from, patchBetween(from, to))).toEqual(to);
      expect(merge(from, from, to)).toEqual({ value: to, conflicts: [] });
      expect(merge(from, to, from)).toEqual({ value: to, conflicts: [] });
    }),
  );
});

test('a diff has three lines of context', () => {
  const text = (changed: string) => [...'abcdefgh', changed, ...'ijklmnop'].join('\n');
  const lines = diffLines(text('old'), text('new')).map(({ type, text }) => `${type[0]} ${text}`.trim());
  expect(lines).toEqual(['g', 's f', 's g', 's h', 'r old', 'a new', 's i', 's j', 's k', 'g']);
  expect(diffLines('a\nb\n', 'a\nb')).toEqual([]);
  expect(diffLines('a\nb\nc', 'b\nc\nd').map(({ type }) => type)).toEqual(['removed', 'same', 'same', 'added']);
});

test("field paths are parsed and formatted in the server's notation", () => {
  expect(parseFieldPath('spec.containers[0].image')).toEqual(['spec', 'containers', '0', 'image']);
  expect(parseFieldPath('metadata.labels[a.b/c]')).toEqual(['metadata', 'labels', 'a.b/c']);
  expect(fieldPath(['metadata', 'labels', 'a.b/c'])).toBe('metadata.labels[a.b/c]');
});

test('an old resourceVersion in the edited text is not a change, and is not sent', () => {
  const at = (resourceVersion: string, image: string) => {
    const { metadata, spec } = web(image);
    return { metadata: { ...metadata, resourceVersion, generation: Number(resourceVersion) }, spec };
  };
  const current = at('9', 'shop:1') as unknown as KubernetesObject;
  const { patch, conflicts } = propose({ base: at('8', 'shop:1'), mine: at('7', 'shop:2') }, current);
  expect(conflicts).toEqual([]);
  expect(patch.filter(({ op }) => op !== 'test').map(({ path }) => path)).toEqual([
    '/spec/template/containers/1/image',
  ]);
});
