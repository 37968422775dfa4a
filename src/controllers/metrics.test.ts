/** Tests the metrics of the workload controllers, which use the names of kube-controller-manager. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Job } from '../api/generated/types/batch-v1.ts';
import type { Pod } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { metrics } from '../lib/metrics/registry.ts';
import { cronJobController } from './cron-job/controller.ts';
import { jobController } from './job/controller.ts';
import { replicaSetController } from './replicaset/controller.ts';
import { replicaSetKind } from './replicaset/kinds.ts';
import { isActive } from './shared/pods.ts';
import { statefulSetController } from './stateful-set/controller.ts';
import { type Harness, harness, ManualClock } from './testing/harness.ts';

const namespace = 'default';
const labels = { app: 'x' };
const template = { metadata: { labels }, spec: { restartPolicy: 'Never', containers: [{ name: 'c' }] } };
const common = { selector: { matchLabels: labels }, template };
const patience = { timeout: 30_000, interval: 10 };

let clock: ManualClock;
let h: Harness;
beforeEach(() => {
  clock = new ManualClock(Date.parse('2026-01-01T00:00:30Z'));
  h = harness(clock);
});
afterEach(() => h.stop());

const make = (resource: (typeof resources)[keyof typeof resources], kind: string, name: string, spec: object) =>
  h.client.create(resource, { apiVersion: `${resource.group}/v1`, kind, metadata: { namespace, name }, spec } as Job);
const pods = () => h.client.all<Pod>(resources.pods).filter(isActive);
const say = (pod: Pod, status: object) =>
  h.client.patch(resources.pods, { namespace, name: pod.metadata!.name! }, 'merge', { status }, 'status');
const lines = () => metrics.text().split('\n');
const shows = (...wanted: string[]) => expect.poll(lines, patience).toEqual(expect.arrayContaining(wanted));

it('Jobs: counts pods, indexes, failure policy matches, completion and TTL deletion', async () => {
  void jobController(h.context).run();
  const podFailurePolicy = { rules: [{ action: 'FailIndex', onExitCodes: { operator: 'In', values: [3] } }] };
  const indexed = { completionMode: 'Indexed', completions: 3, parallelism: 3, backoffLimitPerIndex: 1 };
  await make(resources.jobs, 'Job', 'ours', { ...common, ...indexed, podFailurePolicy, ttlSecondsAfterFinished: 0 });
  await make(resources.jobs, 'Job', 'theirs', { ...common, managedBy: 'example.com/queue' });
  await expect.poll(pods, patience).toHaveLength(3);
  const [broken, ...others] = pods();
  for (const pod of others) await say(pod, { phase: 'Succeeded' });
  await say(broken!, { phase: 'Failed', containerStatuses: [{ name: 'c', state: { terminated: { exitCode: 3 } } }] });
  await shows(
    'job_controller_job_pods_creation_total{reason="new",status="succeeded"} 3',
    'job_controller_job_syncs_total{completion_mode="Indexed",result="success",action="pods_created"} 1',
    'job_controller_job_pods_finished_total{completion_mode="Indexed",result="succeeded"} 2',
    'job_controller_job_pods_finished_total{completion_mode="Indexed",result="failed"} 1',
    'job_controller_job_finished_indexes_total{status="succeeded",backoffLimit="perIndex"} 2',
    'job_controller_job_finished_indexes_total{status="failed",backoffLimit="perIndex"} 1',
    'job_controller_pod_failures_handled_by_failure_policy_total{action="FailIndex"} 1',
    'job_controller_terminated_pods_tracking_finalizer_total{event="add"} 3',
    'job_controller_terminated_pods_tracking_finalizer_total{event="delete"} 3',
    'job_controller_jobs_finished_total{completion_mode="Indexed",result="failed",reason="FailedIndexes"} 1',
    'job_controller_jobs_by_external_controller_total{controller_name="example.com/queue"} 1',
    'ttl_after_finished_controller_job_deletion_duration_seconds_count 1',
  );
});

it('CronJobs: measures the delay in creating a Job', async () => {
  void cronJobController(h.context).run();
  await make(resources.cronJobs, 'CronJob', 'often', { schedule: '* * * * *', jobTemplate: { spec: { template } } });
  await h.client.idle();
  clock.advance(33_000);
  await shows('cronjob_controller_job_creation_skew_duration_seconds_count 1');
  const sum = lines().find((line) => line.startsWith('cronjob_controller_job_creation_skew_duration_seconds_sum'));
  expect(sum).toMatch(/ 3$/);
});

it('StatefulSets: reports maxUnavailable and the unavailable replicas', async () => {
  void statefulSetController(h.context).run();
  const updateStrategy = { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: '50%' } };
  await make(resources.statefulSets, 'StatefulSet', 'db', { ...common, replicas: 5, updateStrategy });
  const which = '{statefulset_namespace="default",statefulset_name="db",pod_management_policy="OrderedReady"}';
  await shows(
    `statefulset_controller_statefulset_max_unavailable${which} 2`,
    `statefulset_controller_statefulset_unavailable_replicas${which} 5`,
  );
});

it('ReplicaSets: measures the relative age of deleted pods', async () => {
  void replicaSetController(h.context, replicaSetKind).run();
  await make(resources.replicaSets, 'ReplicaSet', 'web', { ...common, replicas: 2 });
  await expect.poll(pods, patience).toHaveLength(2);
  for (const pod of pods()) await say(pod, { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] });
  clock.advance(60_000);
  await h.client.patch(resources.replicaSets, { namespace, name: 'web' }, 'merge', { spec: { replicas: 1 } });
  await shows(
    'replicaset_controller_sorting_deletion_age_ratio_count 1',
    'replicaset_controller_sorting_deletion_age_ratio_sum 1',
  );
});
