import { expect, it } from 'vitest';
import { type ContainerContext, containerSpec } from '../pod/container-spec.ts';
import { annotationKeys } from '../pod/types.ts';
import { testContainer, testPod } from '../testing/pods.ts';
import { mergeEdits, NO_EDITS, needsCdi, withEdits } from './edits.ts';

const mount = (containerPath: string, hostPath: string) =>
  ({ containerPath, hostPath, readOnly: false, propagation: 'private' }) as const;

it('gives the pod and the agent precedence over plugins, and the first plugin over the second', () => {
  const own = {
    ...{ attempt: 0, streak: 0, kind: 'regular', image: { id: 'i' }, nodeMemoryBytes: 1, seccompDir: '' },
    env: [{ name: 'A', value: 'pod' }],
    mounts: [mount('/a', 'pod')],
  } as unknown as ContainerContext;
  const annotations = { [annotationKeys.kind]: 'plugin', 'a.com/b': 'plugin' };
  const edits = mergeEdits([
    { ...NO_EDITS, env: { A: 'first', B: 'first' }, mounts: [mount('/a', 'first'), mount('/b', 'first')], annotations },
    { ...NO_EDITS, env: { B: 'second' }, mounts: [mount('/b', 'second')], cdiDevices: ['a.com/b=c', 'a.com/b=c'] },
  ]);
  expect(containerSpec(testPod(), testContainer('app'), withEdits(own, edits))).toMatchObject({
    env: [
      { name: 'B', value: 'first' },
      { name: 'A', value: 'pod' },
    ],
    mounts: [mount('/a', 'pod'), mount('/b', 'first')],
    annotations: { [annotationKeys.kind]: 'regular', 'a.com/b': 'plugin' },
    cdiDevices: ['a.com/b=c'],
  });
});

it('detects CDI devices in annotations', () => {
  expect(needsCdi({ ...NO_EDITS, annotations: { 'cdi.k8s.io/gpu': 'a.com/b=c' } })).toBe(true);
  expect(needsCdi({ ...NO_EDITS, annotations: { 'a.com/gpu': 'c' } })).toBe(false);
});
