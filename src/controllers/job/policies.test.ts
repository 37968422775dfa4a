/** Tests how success policies, failure policies and limits decide a Job's outcome, and their precedence. */
import { expect, it } from 'vitest';
import type { Job, JobSpec, PodFailurePolicyRule } from '../../api/generated/types/batch-v1.ts';
import type { ContainerStatus, Pod, PodStatus } from '../../api/generated/types/core-v1.ts';
import { timestamp } from '../shared/time.ts';
import { planJob } from './plan.ts';
import { podFor } from './pods.ts';

const nowMs = 10_000_000;

function jobOf(spec: Partial<JobSpec>, decided?: string): Job {
  const template = { spec: { restartPolicy: 'Never', containers: [] } };
  return {
    metadata: { name: 'work' },
    spec: {
      completionMode: 'Indexed',
      completions: 2,
      parallelism: 2,
      podReplacementPolicy: 'Failed',
      template,
      ...spec,
    },
    status: { conditions: decided ? [{ type: decided, status: 'True', reason: 'Earlier' }] : [] },
  };
}

const exited = (name: string, exitCode: number, atMs = 0) =>
  ({ name, state: { terminated: { exitCode, finishedAt: timestamp(atMs) } } }) as ContainerStatus;

let sequence = 0;
function pod(index: number, phase: string, status: PodStatus = {}, counted = 0, metadata = {}): Pod {
  const made = podFor(jobOf({}), { index, failures: { counted, ignored: 0 } });
  const name = `pod-${sequence++}`;
  return { ...made, metadata: { ...made.metadata, name, uid: name, ...metadata }, status: { phase, ...status } };
}

const failed = (...codes: number[]) =>
  pod(0, 'Failed', { containerStatuses: codes.map((code, at) => exited(`c${at}`, code)) });
const disruption = { conditions: [{ type: 'DisruptionTarget', status: 'True' }] };
const disrupted = pod(0, 'Failed', disruption);
const done = pod(1, 'Succeeded');
const rules = (...list: PodFailurePolicyRule[]) => ({ podFailurePolicy: { rules: list } });
const onCode = (action: string, values: number[], more = {}) => ({
  action,
  onExitCodes: { operator: 'In', values, ...more },
});
const onDisruption = (action: string) => ({ action, onPodConditions: disruption.conditions });
const succeeds = (rule: object) => ({ successPolicy: { rules: [rule] } });
const anyOne = succeeds({ succeededCount: 1 });
const fatal = rules(onCode('FailJob', [7]));

// biome-ignore format: one situation per row
it.each<[string, Job, Pod[], string | undefined, number]>([
  ['a fatal exit code', jobOf(fatal), [failed(7)], 'PodFailurePolicy', 1],
  ['a fatal exit code, which also fails the running pod', jobOf(fatal), [failed(7), pod(1, 'Running')], 'PodFailurePolicy', 2],
  ['a fatal exit code in a pod that still runs', jobOf(fatal), [pod(0, 'Running', { containerStatuses: [exited('c0', 7)] })], undefined, 0],
  ['a fatal exit code of an init container', jobOf(fatal), [pod(0, 'Failed', { initContainerStatuses: [exited('i', 7)] })], 'PodFailurePolicy', 1],
  ['a fatal exit code of another container', jobOf(rules(onCode('FailJob', [7], { containerName: 'c1' }))), [failed(7, 1)], undefined, 1],
  ['a code outside NotIn', jobOf(rules(onCode('FailJob', [7], { operator: 'NotIn' }))), [failed(1)], 'PodFailurePolicy', 1],
  ['a code within NotIn beside a success', jobOf(rules(onCode('FailJob', [7], { operator: 'NotIn' }))), [failed(0, 7)], undefined, 1],
  ['Ignore before FailJob', jobOf({ backoffLimit: 0, ...rules(onCode('Ignore', [1]), onCode('FailJob', [7])) }), [failed(7, 1)], undefined, 0],
  ['Count before Ignore', jobOf(rules(onCode('Count', [1]), onCode('Ignore', [1]))), [failed(1)], undefined, 1],
  ['a code without a rule', jobOf({ backoffLimit: 0, ...fatal }), [failed(1)], 'BackoffLimitExceeded', 1],
  ['an ignored disruption', jobOf({ backoffLimit: 0, ...rules(onDisruption('Ignore')) }), [disrupted], undefined, 0],
  ['a fatal disruption', jobOf(rules(onDisruption('FailJob'))), [disrupted], 'PodFailurePolicy', 1],
  ['a disrupted pod that is still stopping', jobOf(rules(onDisruption('FailJob'))), [pod(0, 'Running', disruption, 0, { deletionTimestamp: timestamp(0) })], undefined, 0],
  ['FailIndex', jobOf({ backoffLimitPerIndex: 5, ...rules(onCode('FailIndex', [7])) }), [failed(7), done], 'FailedIndexes', 1],
  ['a success policy beside a failure', jobOf(anyOne), [failed(1), pod(0, 'Running'), done], 'SuccessPolicy', 1],
  ['a success outside the listed indexes', jobOf(succeeds({ succeededIndexes: '0', succeededCount: 1 })), [done], undefined, 0],
  ['only some of the listed indexes', jobOf(succeeds({ succeededIndexes: '0-1' })), [done], undefined, 0],
  ['a success policy and a fatal failure', jobOf({ ...anyOne, ...fatal }), [failed(7), done], 'PodFailurePolicy', 1],
  ['a success policy and the backoff limit', jobOf({ ...anyOne, backoffLimit: 1 }), [failed(1), failed(1), done], 'BackoffLimitExceeded', 2],
  ['a success policy and an exhausted index', jobOf({ ...anyOne, backoffLimitPerIndex: 1 }), [pod(0, 'Failed', {}, 1), done], 'FailedIndexes', 1],
  ['a success policy and an index with tries left', jobOf({ ...anyOne, backoffLimitPerIndex: 2 }), [failed(1), done], 'SuccessPolicy', 1],
  ['a fatal failure after a success verdict', jobOf({ ...anyOne, ...fatal }, 'SuccessCriteriaMet'), [failed(7), done], 'Earlier', 1],
  ['a success after a failure verdict', jobOf(anyOne, 'FailureTarget'), [done], 'Earlier', 0],
])('decides the outcome for %s', (_, job, pods, reason, failures) => {
  const { conditions = [], uncountedTerminatedPods } = planJob({ job, pods, nowMs }).status;
  expect(conditions.map((one) => one.reason)).toEqual(reason ? [reason] : []);
  expect(uncountedTerminatedPods?.failed ?? []).toHaveLength(failures);
});

it.each<[string, PodStatus]>([
  ['a sidecar', { containerStatuses: [exited('c', 1)], initContainerStatuses: [exited('sidecar', 0, nowMs)] }],
  ['a failed init container', { initContainerStatuses: [exited('init', 1, nowMs)] }],
])('counts the backoff from the end of %s', (_, status) => {
  expect(planJob({ job: jobOf({}), pods: [pod(0, 'Failed', status)], nowMs }).requeueAfterMs).toBe(10_000);
});
