/**
 * Checks the invariants that workloads must satisfy at every revision, also during failovers. The judge receives all
 * changes in revision order and collects the violations.
 *
 * A controller acts on its cached copy of an object, which is at least as new as `status.observedGeneration`. Every
 * size requested since that generation is therefore allowed.
 */
import type { Deployment, ReplicaSet, StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import type { Change } from './object-log.ts';

const indexAnnotation = 'batch.kubernetes.io/job-completion-index';
const scheduledAnnotation = 'batch.kubernetes.io/cronjob-scheduled-timestamp';

/** The allowed number of replicas: the largest size among the generations that the controller may still act on. */
class Allowance {
  readonly #sizes = new Map<number, number>();

  ask(generation: number, size: number, observedGeneration: number): void {
    this.#sizes.set(generation, size);
    for (const known of this.#sizes.keys())
      if (known < Math.min(generation, observedGeneration)) this.#sizes.delete(known);
  }

  get most(): number {
    return Math.max(...this.#sizes.values());
  }
}

export class Judge {
  readonly findings: string[] = [];
  /** Counts of the checked pods, bindings and Job indexes. */
  readonly seen = { pods: 0, bindings: 0, indexes: 0 };
  readonly #allowed = new Map<string, Allowance>();
  readonly #pods = new Map<string, Pod>();
  readonly #replicaSets = new Map<string, ReplicaSet>();
  /** Maps `<Job UID>/<index>` to the pods of that index, including deleted ones. */
  readonly #runs = new Map<string, Pod[]>();
  readonly #starts = new Set<string>();

  see({ resource, revision, isGone, object }: Change): void {
    const found = (what: string) => this.findings.push(`at revision ${revision}: ${what}`);
    if (resource === 'pods') this.#pod(object as Pod, isGone, found);
    else if (resource === 'replicasets') this.#replicaSet(object as ReplicaSet, isGone, found);
    else if (resource === 'jobs') this.#job(object as Job, found);
    else if (resource === 'deployments') this.#asked(object as Deployment, surgeOf(object as Deployment));
    else if (resource === 'statefulsets') this.#asked(object as StatefulSet, 0);
  }

  #asked({ metadata, spec, status }: Deployment | ReplicaSet | StatefulSet, more: number): void {
    const uid = metadata!.uid!;
    const allowance = this.#allowed.get(uid) ?? new Allowance();
    this.#allowed.set(uid, allowance);
    allowance.ask(metadata!.generation ?? 0, (spec?.replicas ?? 1) + more, status?.observedGeneration ?? 0);
  }

  #pod(pod: Pod, isGone: boolean, found: (what: string) => void): void {
    const { name = '', uid } = pod.metadata!;
    const before = this.#pods.get(name);
    if (isGone) {
      this.#pods.delete(name);
      this.#remember(pod);
      return;
    }
    const isNew = before?.metadata?.uid !== uid;
    if (before && isNew) found(`pod ${name} exists twice`);
    this.#pods.set(name, pod);
    const [was, node] = [isNew ? undefined : before?.spec?.nodeName, pod.spec?.nodeName];
    if (isNew && node) found(`pod ${name} was created on ${node}`);
    if (was && was !== node) found(`pod ${name} was bound to ${was}, then to ${node}`);
    if (!was && node) this.seen.bindings++;
    if (isNew) this.#created(pod, found);
    this.#remember(pod);
  }

  #created(pod: Pod, found: (what: string) => void): void {
    this.seen.pods++;
    const owner = controllerOf(pod);
    const name = pod.metadata!.name!;
    const allowed = this.#allowed.get(owner?.uid ?? '')?.most ?? 0;
    if (owner?.kind === 'ReplicaSet') {
      const alive = [...this.#pods.values()].filter((one) => controllerOf(one)?.uid === owner.uid && isActive(one));
      if (alive.length > allowed)
        found(`${name} is one of ${alive.length} pods of ${owner.name}, but ${allowed} were requested`);
    }
    // Checks the ordinal, not the count: a shrinking StatefulSet fills its gaps before it deletes its last pods.
    if (owner?.kind === 'StatefulSet' && Number(name.slice(owner.name.length + 1)) >= allowed)
      found(`${name} is not one of the ${allowed} requested pods`);
    const run = runOf(pod);
    if (!run) return;
    const earlier = this.#runs.get(run) ?? [];
    if (earlier.length === 0) this.seen.indexes++;
    for (const one of earlier)
      if (one.status?.phase !== 'Failed')
        found(`${name} repeats the work of ${one.metadata!.name}, which is ${one.status?.phase}`);
    this.#runs.set(run, [...earlier, pod]);
  }

  /** Records the latest state of a pod that runs a Job index. */
  #remember(pod: Pod): void {
    const runs = this.#runs.get(runOf(pod) ?? '');
    const at = runs?.findIndex(({ metadata }) => metadata!.uid === pod.metadata!.uid) ?? -1;
    if (runs && at >= 0) runs[at] = pod;
  }

  #replicaSet(set: ReplicaSet, isGone: boolean, found: (what: string) => void): void {
    const { uid = '', name } = set.metadata!;
    const sizeBefore = this.#replicaSets.get(uid)?.spec?.replicas ?? 0;
    if (isGone) this.#replicaSets.delete(uid);
    else this.#replicaSets.set(uid, set);
    this.#asked(set, 0);
    const owner = controllerOf(set);
    if (isGone || !owner || (set.spec?.replicas ?? 0) <= sizeBefore) return;
    const siblings = [...this.#replicaSets.values()].filter((one) => controllerOf(one)?.uid === owner.uid);
    const total = siblings.reduce((sum, { spec }) => sum + (spec?.replicas ?? 0), 0);
    const allowed = this.#allowed.get(owner.uid)?.most ?? 0;
    if (total > allowed) found(`${name} brings ${owner.name} to ${total} pods, allowed are ${allowed}`);
  }

  #job(job: Job, found: (what: string) => void): void {
    const due = job.metadata?.annotations?.[scheduledAnnotation];
    const owner = controllerOf(job);
    if (!due || !owner) return;
    const [start, uid] = [`${owner.uid} ${due}`, job.metadata!.uid!];
    const others = [...this.#starts].filter((one) => one.startsWith(`${start} `) && one !== `${start} ${uid}`);
    if (others.length > 0 && !this.#starts.has(`${start} ${uid}`))
      found(`${job.metadata!.name} is the second Job of ${owner.name} for ${due}`);
    this.#starts.add(`${start} ${uid}`);
  }
}

/** Returns `<Job UID>/<index>` for a pod of an indexed Job. */
function runOf(pod: Pod): string | undefined {
  const index = pod.metadata?.annotations?.[indexAnnotation];
  return index === undefined ? undefined : `${controllerOf(pod)?.uid}/${index}`;
}

function surgeOf({ spec }: Deployment): number {
  const surge = spec?.strategy?.rollingUpdate?.maxSurge;
  if (typeof surge !== 'number') throw new Error('the workload check supports maxSurge only as a number of pods');
  return surge;
}

export function controllerOf({ metadata }: TypedObject): OwnerReference | undefined {
  return metadata?.ownerReferences?.find(({ controller }) => controller);
}

export function isActive({ metadata, status }: Pod): boolean {
  return !metadata?.deletionTimestamp && status?.phase !== 'Succeeded' && status?.phase !== 'Failed';
}
