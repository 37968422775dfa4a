import { expect, test } from 'vitest';
import { copyJson } from '../lib/copy-json.ts';
import { Prng } from '../lib/prng.ts';
import { shareParts, shareWithSimilarPods } from './share-parts.ts';

function randomJson(prng: Prng, depth: number): string {
  const pick = (count: number) => Math.floor(prng.float() * count);
  const kind = pick(depth > 0 ? 4 : 2);
  if (kind < 2) return ['1', '"1"', 'null', '[]', '{}'][pick(5)]!;
  const keys = ['0', '__proto__', 'length'].filter(() => pick(2) === 0);
  if (kind === 2) return `[${keys.map(() => randomJson(prng, depth - 1))}]`;
  return `{${keys.map((key) => `"${key}":${randomJson(prng, depth - 1)}`)}}`;
}

test('shareParts() changes the content of neither value and returns whether they are equal', () => {
  const prng = new Prng(1);
  for (let round = 0; round < 5_000; round++) {
    const texts = [randomJson(prng, 2), randomJson(prng, 2)];
    const [value, model] = texts.map((text) => JSON.parse(text));
    expect(shareParts(value, model)).toBe(texts[0] === texts[1]);
    expect([value, model, copyJson(value)].map((one) => JSON.stringify(one))).toEqual([...texts, texts[0]]);
  }
});

test('shareWithSimilarPods() shares equal parts between pods of one owner, but not with a large pod or a copyJson() copy', () => {
  const pod = (name: string, uid: string) => ({
    metadata: { name, ownerReferences: [{ apiVersion: 'v1', kind: 'Owner', name: uid, uid }] },
    spec: { nodeName: name, containers: [{ name: 'main', image: uid }] },
  });
  const [first, other, second] = [pod('a-1', 'a'), pod('b-1', 'b'), pod('a-2', 'a')];
  for (const one of [first, other, second]) shareWithSimilarPods(one, 1_000);
  const large = pod('a-3', 'a');
  shareWithSimilarPods(large, 1_000_000);
  expect(large.spec.containers).not.toBe(first.spec.containers);
  expect(second).toEqual(pod('a-2', 'a'));
  expect(second.spec.containers).toBe(first.spec.containers);
  expect(copyJson(second).spec.containers[0]).not.toBe(first.spec.containers[0]);
});
