/**
 * A client that continuously creates, scales, updates and deletes workloads. `unsettled` reports which of them have not
 * converged to their spec.
 */
import type { Deployment, ReplicaSet, StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Pod, PodSpec } from '../../api/generated/types/core-v1.ts';
import { ApiError, isReason } from '../../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Prng } from '../../lib/prng.ts';
import { controllerOf, isActive } from './judge.ts';
import type { ObjectLog } from './object-log.ts';

export const watchedKinds = [
  resources.pods,
  resources.replicaSets,
  resources.deployments,
  resources.statefulSets,
  resources.jobs,
  resources.cronJobs,
];
/**
 * The names of the workloads other than Jobs, which are numbered. A deleted workload is recreated under the same name.
 */
const names = { deployments: ['web', 'api', 'shop'], statefulSets: ['db', 'queue'], cronJobs: ['tick'] } as const;
const keptJobs = 6;
const mostReplicas = 6;
/**
 * The maximum number of changes in progress at once. It is above 1, so that a request to a dead master does not block
 * the others.
 */
const mostPending = 4;

export class RestlessClient {
  readonly #client: ApiClient;
  readonly #namespace: string;
  readonly #prng: Prng;
  #made = 0;

  constructor(client: ApiClient, namespace: string, prng: Prng) {
    this.#client = client;
    this.#namespace = namespace;
    this.#prng = prng;
  }

  /** Changes something every `pauseMs` on average, until the signal aborts. */
  async work(pauseMs: number, signal: AbortSignal): Promise<void> {
    const pending = new Set<Promise<unknown>>();
    while (!signal.aborted) {
      const step = this.#step().catch(expected);
      pending.add(step);
      void step.finally(() => pending.delete(step));
      if (pending.size >= mostPending) await Promise.race(pending);
      await sleep(pauseMs * 2 * this.#prng.float());
    }
    await Promise.all(pending);
  }

  #step(): Promise<unknown> {
    const prng = this.#prng;
    switch (prng.pick(['deployment', 'deployment', 'statefulSet', 'statefulSet', 'job', 'job', 'cronJob'])) {
      case 'deployment':
        return this.#change(resources.deployments, this.#deployment(prng.pick(names.deployments)));
      case 'statefulSet':
        return this.#change(resources.statefulSets, this.#statefulSet(prng.pick(names.statefulSets)));
      case 'cronJob':
        return this.#change(resources.cronJobs, this.#cronJob(prng.pick(names.cronJobs)));
      default:
        return this.#nextJob();
    }
  }

  /** Scales, updates or deletes the object at random. Creates it if an update finds it missing. */
  async #change(resource: GroupVersionResource, wanted: TypedObject): Promise<unknown> {
    const key = { namespace: this.#namespace, name: wanted.metadata!.name! };
    const act = this.#prng.integer(0, 9);
    const replicas = this.#prng.integer(0, mostReplicas);
    const annotations = { round: String(this.#made++) };
    try {
      if (act === 0) return await this.#client.delete(resource, key, { propagationPolicy: 'Background' });
      const isCronJob = resource === resources.cronJobs;
      const template = { template: { metadata: { annotations } } };
      const spec = isCronJob ? { suspend: act < 3 } : act < 7 ? { replicas } : template;
      return await this.#client.patch(resource, key, 'merge', { spec });
    } catch (error) {
      if (!isReason(error, 'NotFound') || act === 0) throw error;
      return this.#client.create(resource, wanted);
    }
  }

  async #nextJob(): Promise<void> {
    const number = this.#made++;
    const completions = this.#prng.integer(2, 5);
    const spec = { completions, parallelism: this.#prng.integer(1, 3), completionMode: 'Indexed', backoffLimit: 0 };
    const template = { spec: this.#pod(['sleep', String(this.#prng.float())], 'Never') };
    await this.#create(resources.jobs, 'Job', `work-${number}`, { ...spec, template });
    const { items } = await this.#client.list<Job>(resources.jobs, { namespace: this.#namespace });
    const ended = items.filter((job) => isComplete(job) && !controllerOf(job)).map(({ metadata }) => metadata!.name!);
    for (const name of ended.slice(0, -keptJobs))
      await this.#client.delete(
        resources.jobs,
        { namespace: this.#namespace, name },
        { propagationPolicy: 'Background' },
      );
  }

  #create(resource: GroupVersionResource, kind: string, name: string, spec: object): Promise<TypedObject> {
    return this.#client.create<TypedObject>(resource, this.#object(resource, kind, name, spec));
  }

  #object({ group, version }: GroupVersionResource, kind: string, name: string, spec: object): TypedObject {
    return {
      apiVersion: `${group}/${version}`,
      kind,
      metadata: { namespace: this.#namespace, name },
      spec,
    } as TypedObject;
  }

  #deployment(name: string): TypedObject {
    const bounds = { maxSurge: this.#prng.integer(1, 2), maxUnavailable: this.#prng.integer(0, 1) };
    const strategy = { type: 'RollingUpdate', rollingUpdate: bounds };
    return this.#object(resources.deployments, 'Deployment', name, { strategy, ...this.#running(name) });
  }

  #statefulSet(name: string): TypedObject {
    const podManagementPolicy = this.#prng.pick(['OrderedReady', 'Parallel']);
    const spec = { serviceName: name, podManagementPolicy, ...this.#running(name) };
    return this.#object(resources.statefulSets, 'StatefulSet', name, spec);
  }

  #cronJob(name: string): TypedObject {
    const template = { spec: this.#pod(['sleep', '1'], 'Never') };
    const concurrencyPolicy = this.#prng.pick(['Allow', 'Forbid', 'Replace']);
    const spec = { schedule: '* * * * *', concurrencyPolicy, jobTemplate: { spec: { template } } };
    return this.#object(resources.cronJobs, 'CronJob', name, spec);
  }

  #running(app: string) {
    const template = { metadata: { labels: { app } }, spec: this.#pod(['sleep', 'infinity'], 'Always') };
    return { replicas: this.#prng.integer(1, mostReplicas), selector: { matchLabels: { app } }, template };
  }

  #pod(command: readonly string[], restartPolicy: string): PodSpec {
    return podSpec(command, restartPolicy);
  }
}

export function podSpec(command: readonly string[], restartPolicy: string): PodSpec {
  const containers = [{ name: 'main', image: 'trimast.local/busybox', command: [...command] }];
  return { restartPolicy, terminationGracePeriodSeconds: 0, containers };
}

/** Ignores the errors that failovers and concurrent writers cause, and rethrows all others. */
function expected(error: unknown): void {
  const reasons = ['ServiceUnavailable', 'Timeout', 'Conflict', 'NotFound', 'AlreadyExists', 'TooManyRequests'];
  if (!(error instanceof ApiError) || !reasons.includes(error.reason)) throw error;
}

function isComplete({ status }: Job): boolean {
  return status?.conditions?.some(({ type, status: value }) => type === 'Complete' && value === 'True') === true;
}

const isReady = ({ status }: Pod) =>
  status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True');

/** Describes each object that has not reached its desired state. Empty when all have. */
export function unsettled(log: ObjectLog): string[] {
  const pods = log.list<Pod>(resources.pods);
  const owners = new Map<string | undefined, TypedObject>();
  for (const kind of watchedKinds) for (const one of log.list(kind)) owners.set(one.metadata!.uid, one);
  const podsOf = (owner: TypedObject) => pods.filter((pod) => controllerOf(pod)?.uid === owner.metadata!.uid);
  const missing: string[] = [];
  const expect = (holds: boolean, what: TypedObject, why: string) => {
    if (!holds) missing.push(`${what.kind ?? 'object'} ${what.metadata!.name} ${why}`);
  };
  for (const one of owners.values()) {
    const owner = controllerOf(one);
    expect(!owner || owners.has(owner.uid), one, `has outlived its owner ${owner?.name}`);
    expect(!one.metadata!.deletionTimestamp, one, 'is being deleted');
  }
  for (const pod of pods)
    if (isActive(pod) && controllerOf(pod)?.kind !== 'Job') expect(isReady(pod) === true, pod, 'is not ready');
  for (const set of [
    ...log.list<ReplicaSet>(resources.replicaSets),
    ...log.list<StatefulSet>(resources.statefulSets),
  ]) {
    const [there, asked] = [podsOf(set).length, set.spec?.replicas];
    expect(there === asked, set, `has ${there} of ${asked} pods`);
  }
  for (const set of [
    ...log.list<Deployment>(resources.deployments),
    ...log.list<StatefulSet>(resources.statefulSets),
  ]) {
    const { replicas = 0, readyReplicas = 0, updatedReplicas = 0, observedGeneration } = set.status ?? {};
    const asked = set.spec?.replicas;
    expect(observedGeneration === set.metadata!.generation, set, 'has not been reconciled since its last change');
    const isRolledOut = [replicas, readyReplicas, updatedReplicas].every((count) => count === asked);
    expect(isRolledOut, set, `has ${replicas}, ready ${readyReplicas}, updated ${updatedReplicas} of ${asked}`);
  }
  for (const job of log.list<Job>(resources.jobs)) expect(isComplete(job), job, 'is not complete');
  return missing;
}
