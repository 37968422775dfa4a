/** The state that the cluster must reach once faults and users have stopped. Each check yields what is still wrong. */
import type { DaemonSet, Deployment, ReplicaSet, StatefulSet } from '../../../src/api/generated/types/apps-v1.ts';
import type { Job } from '../../../src/api/generated/types/batch-v1.ts';
import type { Node, PersistentVolume, Pod, PodSpec } from '../../../src/api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../../src/api/generated/types/discovery-v1.ts';
import type { VolumeAttachment } from '../../../src/api/generated/types/storage-v1.ts';
import { resources, type TypedObject } from '../../../src/api/types.ts';
import type { History } from '../history.ts';
import {
  claimsOf,
  cpusOf,
  describe,
  freeCpus,
  hasFinalizer,
  isActive,
  isDeleting,
  isFinished,
  isOwnedBy,
  isReady,
  pathOf,
  uidOf,
} from '../objects.ts';
import type { World } from '../world.ts';
import { isEndpointReady } from './serving.ts';

const imageOf = (holder: { readonly spec?: PodSpec | undefined } | undefined) => holder?.spec?.containers[0]?.image;
const isTainted = ({ spec }: Node) => (spec?.taints ?? []).length > 0;

/** Describes the first unmet convergence condition, or returns undefined if the cluster has converged. */
export function unconverged(world: World): string | undefined {
  for (const check of [nodes, garbage, pods, workloads, volumes, endpoints])
    for (const problem of check(world)) return problem;
  return undefined;
}

function* nodes({ history, machines }: World): Iterable<string> {
  for (const { name, runtime } of machines) {
    const node = history.get<Node>(resources.nodes, name);
    if (!node || !isReady(node)) yield `${name} is not Ready`;
    const taint = node?.spec?.taints?.find(({ key }) => key.startsWith('node.kubernetes.io/'));
    if (taint) yield `${name} has the taint ${taint.key}`;
    const running = new Set(runtime.runningPods().map(({ uid }) => uid));
    const reported = history.pods.filter(({ spec, status }) => spec?.nodeName === name && status?.phase === 'Running');
    for (const pod of reported) if (!running.delete(uidOf(pod))) yield `${describe(pod)} does not run on ${name}`;
    for (const uid of running) yield `${name} runs the pod ${uid.slice(0, 4)}, which is not Running in the API`;
  }
}

function* garbage({ history }: World): Iterable<string> {
  for (const object of history.all()) {
    const { namespace, ownerReferences = [], finalizers = [] } = object.metadata!;
    if (isDeleting(object) && !isAwaitingItsUser(history, object))
      yield `${describe(object)} is still being deleted, with the finalizers [${finalizers}]`;
    if (namespace && !history.get(resources.namespaces, namespace)) yield `${describe(object)} outlives its namespace`;
    for (const { uid, kind, name } of isDeleting(object) ? [] : ownerReferences) {
      const owner = history.withUid(uid);
      if (!owner || !isOwnedBy(object, owner)) yield `${describe(object)} outlives its owner ${kind} ${name}`;
    }
  }
}

/**
 * Whether the object's deletion is legitimately blocked: it is a claim that a pod still uses, or an owner whose
 * foreground deletion waits for such a claim.
 */
function isAwaitingItsUser(history: History, object: TypedObject): boolean {
  if (object.kind === 'PersistentVolumeClaim')
    return history.pods.some((pod) => pod.spec?.nodeName && !isDeleting(pod) && claimsOf(pod).includes(pathOf(object)));
  const claims = history.list(resources.persistentVolumeClaims).filter((claim) => isOwnedBy(claim, object));
  return hasFinalizer(object, 'foregroundDeletion') && claims.some((claim) => isAwaitingItsUser(history, claim));
}

/**
 * Whether the pod has a legitimate reason not to run. For a pod with a claim: another ready pod uses the claim, the
 * claim is being deleted, or it is gone and no StatefulSet will recreate it. For a pod without a claim: the pod is
 * unscheduled, and no eligible node has enough free CPU.
 */
function cannotRun(history: History, pod: Pod): boolean {
  const [path] = claimsOf(pod);
  if (path !== undefined) {
    const claim = history.get(resources.persistentVolumeClaims, path);
    const hasRival = history.pods.some((other) => other !== pod && isReady(other) && claimsOf(other).includes(path));
    const isReplaced = claim === undefined && pod.metadata?.ownerReferences?.[0]?.kind === 'StatefulSet';
    return hasRival || (!isReplaced && (!claim || isDeleting(claim)));
  }
  const only = pod.spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms[0];
  const isAllowed = (node: Node) =>
    !isTainted(node) && (only?.matchFields?.[0]?.values?.includes(pathOf(node)) ?? true);
  const hasRoom = (node: Node) => isAllowed(node) && freeCpus(node, history.pods) >= cpusOf(pod);
  return !pod.spec?.nodeName && !history.nodes.some(hasRoom);
}

function* pods({ history }: World): Iterable<string> {
  for (const pod of history.pods) {
    const node = history.get<Node>(resources.nodes, pod.spec?.nodeName ?? '');
    if (isFinished(pod)) {
      if (pod.metadata?.finalizers?.length) yield `${describe(pod)} has ended, and keeps its finalizer`;
    } else if (node && isTainted(node)) yield `${describe(pod)} stays on a node whose taint it tolerates no longer`;
    else if (!isReady(pod) && !cannotRun(history, pod))
      yield `${describe(pod)} is not Ready, but ${pod.status?.phase} on node ${pod.spec?.nodeName}`;
  }
}

function* workloads({ history }: World): Iterable<string> {
  const live = <T extends TypedObject>(resource: { readonly resource: string }) =>
    history.list<T>(resource).filter((object) => !isDeleting(object));
  const podsOf = (owner: TypedObject) => history.pods.filter((pod) => isOwnedBy(pod, owner) && isActive(pod));
  function* expect(owner: TypedObject, what: string, found: unknown, wanted: unknown): Iterable<string> {
    if (String(found) !== String(wanted)) yield `${describe(owner)} has ${what} ${found} instead of ${wanted}`;
  }
  for (const set of live<ReplicaSet>(resources.replicaSets)) {
    yield* expect(set, 'a pod count of', podsOf(set).length, set.spec?.replicas);
    yield* expect(set, 'readyReplicas', set.status?.readyReplicas ?? 0, podsOf(set).filter(isReady).length);
  }
  for (const deployment of live<Deployment>(resources.deployments)) {
    const { replicas, template } = deployment.spec!;
    const sets = history.list<ReplicaSet>(resources.replicaSets).filter((set) => isOwnedBy(set, deployment));
    const images = sets.flatMap(podsOf).map(imageOf);
    yield* expect(deployment, 'the images', images, Array(replicas).fill(imageOf(template)));
    yield* expect(deployment, 'updatedReplicas', deployment.status?.updatedReplicas ?? 0, replicas);
  }
  for (const set of live<StatefulSet>(resources.statefulSets)) {
    const { replicas = 1, template } = set.spec!;
    const found = podsOf(set).map((pod) => `${pod.metadata?.name}=${imageOf(pod)}`);
    const wanted = Array.from(
      { length: replicas },
      (_, ordinal) => `${set.metadata?.name}-${ordinal}=${imageOf(template)}`,
    );
    yield* expect(set, 'the pods', found.sort(), wanted);
  }
  for (const set of live<DaemonSet>(resources.daemonSets))
    for (const node of history.nodes.filter((one) => !isTainted(one))) {
      const there = podsOf(set).filter(({ spec }) => spec?.nodeName === pathOf(node));
      yield* expect(set, `on ${pathOf(node)} the images`, there.map(imageOf), imageOf(set.spec?.template));
    }
  for (const job of live<Job>(resources.jobs)) {
    const end = job.status?.conditions?.find(({ type }) => type === 'Complete' || type === 'Failed');
    if (!end) yield `${describe(job)} has not ended`;
  }
}

function* volumes({ history, driver }: World): Iterable<string> {
  const attachments = history.list<VolumeAttachment>(resources.volumeAttachments);
  for (const volume of history.list<PersistentVolume>(resources.persistentVolumes)) {
    const { namespace, name, uid = '' } = volume.spec?.claimRef ?? {};
    if (!history.withUid(uid)) yield `${describe(volume)} outlives its claim`;
    const users = history.pods.filter((pod) => claimsOf(pod).includes(`${namespace}/${name}`));
    for (const { spec } of attachments.filter((one) => one.spec.source.persistentVolumeName === pathOf(volume)))
      if (!users.some((pod) => pod.spec?.nodeName === spec.nodeName))
        yield `${describe(volume)} stays attached to ${spec.nodeName}`;
  }
  for (const handle of driver.volumes.keys())
    if (!history.get(resources.persistentVolumes, handle))
      yield `the driver keeps ${handle}, which has no PersistentVolume`;
}

function* endpoints({ history, masters, watches }: World): Iterable<string> {
  for (const watch of watches.lagging()) yield `${watch} is closed or behind`;
  for (const master of masters) if (!isEndpointReady(master)) yield `the endpoint of ${master.name} is not ready`;
  for (const service of history.list(resources.services).filter(({ metadata }) => metadata?.name === 'web')) {
    const slices = history.list<EndpointSlice>(resources.endpointSlices).filter((slice) => isOwnedBy(slice, service));
    const found = slices.flatMap((slice) => slice.endpoints ?? []).filter(({ conditions }) => conditions?.ready);
    const isBackend = (pod: Pod) =>
      pod.metadata?.namespace === service.metadata?.namespace && pod.metadata?.labels?.app === 'web' && isReady(pod);
    const wanted = history.pods.filter(isBackend).map(uidOf);
    if (
      found
        .map(({ targetRef }) => targetRef?.uid)
        .sort()
        .join() !== wanted.sort().join()
    )
      yield `${describe(service)} has ${found.length} ready endpoints, which are not its ${wanted.length} ready pods`;
  }
}
