import { expect, test } from 'vitest';
import type { Pod } from '../api/generated/types/core-v1.ts';
import { Prng } from '../lib/prng.ts';
import { compactPod, shareParts } from './share-parts.ts';

function randomJson(prng: Prng, depth: number): string {
  const pick = (count: number) => Math.floor(prng.float() * count);
  const kind = pick(depth > 0 ? 4 : 2);
  if (kind < 2) return ['1', '"1"', 'null', '[]', '{}'][pick(5)]!;
  const keys = ['0', '__proto__', 'length'].filter(() => pick(2) === 0);
  if (kind === 2) return `[${keys.map(() => randomJson(prng, depth - 1))}]`;
  return `{${keys.map((key) => `"${key}":${randomJson(prng, depth - 1)}`)}}`;
}

test('the result equals the value, and neither argument changes', () => {
  const prng = new Prng(1);
  for (let round = 0; round < 5_000; round++) {
    const texts = [randomJson(prng, 2), randomJson(prng, 2)];
    const [value, model] = texts.map((text) => JSON.parse(text));
    const result = shareParts(value, model);
    expect([result, value, model].map((one) => JSON.stringify(one))).toEqual([texts[0], ...texts]);
  }
});

test("pods of one owner share their equal parts, also when other owners' pods come between", () => {
  const pod = (name: string, uid: string): Pod => ({
    metadata: { name, ownerReferences: [{ apiVersion: 'v1', kind: 'Owner', name: uid, uid }], managedFields: [] },
    spec: { nodeName: name, containers: [{ name: 'main', image: uid }] },
  });
  const [first, , second] = [pod('a-1', 'a'), pod('b-1', 'b'), pod('a-2', 'a')].map(compactPod);
  expect(second!.spec!.containers).toBe(first!.spec!.containers);
  expect(second!.spec!.nodeName).toBe('a-2');
  expect(second!.metadata).not.toHaveProperty('managedFields');
});
