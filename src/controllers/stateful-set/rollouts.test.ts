/** Tests complete rollouts: which pods are replaced together, and where a rollout stops. */
import { expect, it } from 'vitest';
import type { ControllerRevision, StatefulSet, StatefulSetSpec } from '../../api/generated/types/apps-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { timestamp } from '../shared/time.ts';
import { ordinalOf, podFor } from './identity.ts';
import { planStatefulSet } from './plan.ts';

const nowMs = 1_000_000;
const revision = (name: string): ControllerRevision => ({
  metadata: { name },
  data: { spec: { template: { spec: { containers: [] } } } },
  revision: 1,
});
const current = revision('old');
const update = revision('new');
const rolling = (rollingUpdate: object) => ({ updateStrategy: { type: 'RollingUpdate', rollingUpdate } });
const parallel = { podManagementPolicy: 'Parallel' };

/**
 * Returns the steps of a rollout. `state` has a letter per ordinal: `o` old and Ready, `n` new and Ready, `u` old and
 * not Ready, `v` new and not Ready, `f` old and Failed, `s` old and Succeeded, `t` terminating, `.` missing. Pods that
 * the rollout creates are Ready immediately.
 */
function stepsFrom(state: string, spec: Partial<StatefulSetSpec>): string {
  const statefulSet: StatefulSet = {
    metadata: { name: 'db' },
    spec: { replicas: state.length, selector: {}, template: {}, ...rolling({ partition: 0 }), ...spec },
  };
  const podAt = (ordinal: number, letter: string, readyMs = 0): Pod => {
    const pod = podFor(statefulSet, ordinal, 'nv'.includes(letter) ? update : current);
    const status = 'on'.includes(letter) ? 'True' : 'False';
    return {
      ...pod,
      metadata: { ...pod.metadata, ...(letter === 't' && { deletionTimestamp: timestamp(0) }) },
      status: {
        phase: { f: 'Failed', s: 'Succeeded' }[letter] ?? 'Running',
        conditions: [{ type: 'Ready', status, lastTransitionTime: timestamp(readyMs) }],
      },
    };
  };
  let pods = [...state].flatMap((letter, ordinal) => (letter === '.' ? [] : [podAt(ordinal, letter)]));
  const steps: string[] = [];
  while (steps.length < 20) {
    const plan = planStatefulSet({ statefulSet, pods, current, update, nowMs });
    const created = plan.create.map((one) => [one.ordinal, one.revision === update ? 'n' : 'o'] as const);
    const step = [
      ...plan.delete.map((pod) => `-${ordinalOf(statefulSet, pod)}`),
      ...created.map((one) => one.join('')),
    ];
    if (step.length === 0) break;
    steps.push(step.join(''));
    pods = [...pods.filter((pod) => !plan.delete.includes(pod)), ...created.map((one) => podAt(...one, nowMs))];
  }
  return steps.join(' ');
}

it.each<[string, string, Partial<StatefulSetSpec>, string]>([
  ['rolls from the highest ordinal', 'ooo', {}, '-2 2n -1 1n -0 0n'],
  ['grows before it rolls', 'o.', {}, '1n -0 0n'],
  ['shrinks before it rolls', 'ooo', { replicas: 1 }, '-2 -1 -0 0n'],
  ['waits for a new pod that is not Ready', 'oov', {}, ''],
  ['waits for a terminating pod', 'oto', {}, ''],
  ['waits for minReadySeconds between two pods', 'ooo', { minReadySeconds: 30 }, '-2 2n'],
  ['waits for minReadySeconds before it shrinks', '.nn', { replicas: 2, minReadySeconds: 30 }, '0n'],
  ['stops at the partition', 'ooo', rolling({ partition: 2 }), '-2 2n'],
  ['changes nothing with a partition above its size', 'oo', rolling({ partition: 5 }), ''],
  ['recreates a pod below the partition as it was', 'fon', rolling({ partition: 2 }), '-0 0o'],
  [
    'counts the partition from the first ordinal',
    '..ooo',
    { replicas: 3, ordinals: { start: 2 }, ...rolling({ partition: 2 }) },
    '-4 4n',
  ],
  ['moves to a higher first ordinal', 'nn', { ordinals: { start: 1 } }, '2n -0'],
  ['replaces a pod that has succeeded', 'sn', {}, '-0 0n'],
  ['updates only missing pods with OnDelete', 'o.o', { updateStrategy: { type: 'OnDelete' } }, '1n'],
  ['replaces two at a time, and creates them in order', 'ooo', rolling({ maxUnavailable: 2 }), '-2-1 1n 2n -0 0n'],
  ['rounds a percentage down, but not to zero', 'oo', rolling({ maxUnavailable: '10%' }), '-1 1n -0 0n'],
  [
    'counts an unavailable new pod against the limit',
    'oov',
    { ...parallel, ...rolling({ maxUnavailable: 2 }) },
    '-1 1n -0 0n',
  ],
  [
    'replaces an unavailable old pod first',
    'uoo',
    { ...parallel, ...rolling({ maxUnavailable: 1 }) },
    '-0 0n -2 2n -1 1n',
  ],
  [
    'spares healthy pods while one below the partition is down',
    'uoo',
    { ...parallel, ...rolling({ maxUnavailable: 1, partition: 1 }) },
    '',
  ],
  ['removes a broken surplus pod', 'nnv', { replicas: 1 }, '-2 -1'],
  ['does not shrink past a broken pod that stays', 'vnn', { replicas: 1 }, ''],
  ['shrinks at once in parallel', 'vnn', { replicas: 1, ...parallel }, '-2-1'],
])('a StatefulSet %s', (_, state, spec, steps) => {
  expect(stepsFrom(state, spec)).toBe(steps);
});
