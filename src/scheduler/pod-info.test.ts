import { expect, it } from 'vitest';
import type { Pod, PodSpec } from '../api/generated/types/core-v1.ts';
import { keepsSpec, PodReader, toPodInfo } from './pod-info.ts';

const zone = 'topology.kubernetes.io/zone';
const labelSelector = { matchLabels: { app: 'web' } };
const spread = { maxSkew: 1, topologyKey: zone, whenUnsatisfiable: 'DoNotSchedule', labelSelector };
const term = { topologyKey: zone, labelSelector };

function podWith(wishes: Partial<PodSpec>, labels: Record<string, string>, nodeName?: string): Pod {
  const metadata = { namespace: 'default', name: 'a', uid: 'a', generation: 1, labels };
  return { metadata, spec: { containers: [{ name: 'c', image: 'app' }], nodeName, ...wishes } };
}

/** Converts a value to plain JSON, so that matchers are compared by their IDs and not by their functions. */
const asText = (value: unknown) => JSON.parse(JSON.stringify(value));

it.each<[string, Partial<PodSpec>]>([
  ['no placement rules', {}],
  ['spread', { topologySpreadConstraints: [spread] }],
  ['spread by its own labels', { topologySpreadConstraints: [{ ...spread, matchLabelKeys: [zone] }] }],
  ['affinity', { affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } } }],
  [
    'anti-affinity by its own labels',
    {
      affinity: {
        podAntiAffinity: {
          preferredDuringSchedulingIgnoredDuringExecution: [
            { weight: 1, podAffinityTerm: { ...term, mismatchLabelKeys: [zone] } },
          ],
        },
      },
    },
  ],
])('a relabeled pod with %s has the same shape as a pod created with those labels', (_, wishes) => {
  const reader = new PodReader();
  const { shape } = reader.read(podWith(wishes, { app: 'web' }));
  for (const labels of [{ app: 'web' }, { app: 'web', [zone]: 'one' }, { app: 'other' }]) {
    const bound = podWith(wishes, labels, 'node');
    const read = reader.read(bound, shape);
    expect(asText(read)).toEqual(asText(toPodInfo(bound)));
    expect(reader.read(bound).shape).toBe(read.shape);
  }
});

it('bound pods share a shape, including pods that had their own shape while pending', () => {
  const reader = new PodReader(() => true);
  const { shape } = reader.read(podWith({}, {}));
  const bound = podWith({}, {}, 'node');
  expect(reader.read(bound, shape).shape).toBe(reader.read(bound).shape);
});

it('keepsSpec is false when the generation or owner changes', () => {
  const old = podWith({}, {});
  const { shape } = toPodInfo(old);
  const owner = { apiVersion: 'v1', kind: 'Job', name: 'job', uid: 'job', controller: true };
  const changed = (metadata: object) => ({ ...old, metadata: { ...old.metadata, ...metadata } });
  expect(keepsSpec(podWith({}, { more: 'labels' }, 'node'), old, shape)).toBe(true);
  expect(keepsSpec(changed({ generation: 2 }), old, shape)).toBe(false);
  expect(keepsSpec(changed({ ownerReferences: [owner] }), old, shape)).toBe(false);
  expect(keepsSpec(changed({ generation: undefined }), changed({ generation: undefined }), shape)).toBe(false);
});
