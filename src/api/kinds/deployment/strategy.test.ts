import { expect, test } from 'vitest';
import type { Deployment } from '../../generated/types/apps-v1.ts';
import { deploymentStrategy } from './strategy.ts';

const context = { user: { name: 'u', groups: [] }, nowMs: 0 };

test('changing an annotation increments the generation, but changing a label does not', () => {
  const old = { metadata: { generation: 3, annotations: { a: 'b' } }, spec: { replicas: 1 } } as Deployment & object;
  const after = (metadata: object) => {
    const next = { ...structuredClone(old), metadata: { ...old.metadata, ...metadata } };
    deploymentStrategy.prepareForUpdate!(next as never, old as never, context);
    return next.metadata.generation;
  };
  expect(after({ annotations: { a: 'c' } })).toBe(4);
  expect(after({ labels: { a: 'c' } })).toBe(3);
});
