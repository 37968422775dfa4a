/**
 * Checks that no object is garbage-collected while its owner exists, that orphaned objects survive, and that every
 * deletion was requested for a valid reason.
 */
import type { StatefulSet } from '../../../src/api/generated/types/apps-v1.ts';
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../../src/api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../../src/api/types.ts';
import type { Change, History } from '../history.ts';
import { claimsOf, describe, hasFinalizer, isDeleting, isOwnedBy, pathOf, startsDeletion, uidOf } from '../objects.ts';
import { widgetDefinition, widgets } from '../users/manifests.ts';
import type { World } from '../world.ts';

/** Resources that are deleted without a request: Events expire, and an IPAddress is deleted with its Service. */
const selfRemoving = new Set(['events', 'ipaddresses']);

/**
 * The kinds that each of these controllers may delete; `objection` has separate rules for the other actors. Some of
 * these deletions, such as evictions for a taint, are checked further by other invariants.
 */
const deletableKinds: Readonly<Record<string, readonly string[]>> = {
  'deployment-controller': ['ReplicaSet'],
  'replicaset-controller': ['Pod'],
  'statefulset-controller': ['Pod', 'ControllerRevision'],
  'daemon-set-controller': ['Pod', 'ControllerRevision'],
  'job-controller': ['Pod'],
  'node-controller': ['Pod', 'Lease'],
  'endpoint-controller': ['Endpoints'],
  'endpointslice-controller': ['EndpointSlice'],
  'attachdetach-controller': ['VolumeAttachment'],
};

export function checkDeletions(world: World): void {
  const { history, requests } = world;
  /**
   * Maps the UID of each owner that was deleted with `--cascade=orphan` to the UIDs of its dependents at that moment.
   */
  const orphans = new Map<string, ReadonlySet<string>>();

  /**
   * The UIDs of owners whose foreground deletion has begun. A dependent without `blockOwnerDeletion` may still be
   * deleted after the owner's finalizer is gone.
   */
  const wasInForeground = new Set<string>();
  /**
   * The UIDs of the StatefulSets and pods whose deletion also deletes their claims, according to a retention policy.
   */
  const takesClaims = new Set<string>();
  /** The UIDs of the pods whose Node has been missing or out of service. */
  const abandoned = new Set<string>();

  history.onChange(({ resource }) => {
    if (resource !== 'pods' && resource !== 'nodes' && resource !== 'statefulsets') return;
    for (const pod of history.pods) if (isAbandoned(history, pod)) abandoned.add(uidOf(pod));
    for (const set of history.list<StatefulSet>(resources.statefulSets)) {
      const { whenDeleted, whenScaled } = set.spec?.persistentVolumeClaimRetentionPolicy ?? {};
      if (whenDeleted === 'Delete') takesClaims.add(uidOf(set));
      if (whenScaled === 'Delete') for (const pod of surplusPods(history, set)) takesClaims.add(uidOf(pod));
    }
  });

  /** Returns the reason why the garbage collector must not delete the object, or undefined if it may. */
  function reasonToKeep(object: TypedObject): string | undefined {
    const references = object.metadata?.ownerReferences ?? [];
    if (references.length === 0) return 'it has no owner';
    for (const { uid, kind, name, blockOwnerDeletion } of references) {
      const owner = history.withUid(uid);
      if (object.kind === 'PersistentVolumeClaim' && !takesClaims.has(uid))
        return `no retention policy lets it go with ${kind} ${name}`;
      if (orphans.get(uid)?.has(uidOf(object))) return `it was orphaned by ${kind} ${name}`;
      if (!owner || !isOwnedBy(object, owner) || isWaiting(owner)) continue;
      if (blockOwnerDeletion || !wasInForeground.has(uid)) return `its owner ${describe(owner)} exists`;
    }
    return undefined;
  }

  function objection(actor: string, object: TypedObject): string | undefined {
    if (actor === 'user' || actor === 'eviction') return undefined;
    if (actor === 'generic-garbage-collector') return reasonToKeep(object);
    if (actor === 'pod-garbage-collector') return abandoned.has(uidOf(object)) ? undefined : 'its node is in service';
    if (actor === 'node') return 'nobody has asked its node to stop it';
    if (actor === 'namespace-controller') return 'its namespace is not being deleted';
    if (object.kind === 'PersistentVolume')
      return history.withUid((object as PersistentVolume).spec?.claimRef?.uid ?? '') && 'its claim exists';
    return deletableKinds[actor]?.includes(object.kind!) ? undefined : 'it does not manage that kind';
  }

  history.on<Pod>(resources.pods, ({ key, before, after }) => {
    const isCutShort = before?.spec?.nodeName && before.metadata?.deletionGracePeriodSeconds;
    if (!isCutShort || after?.metadata?.deletionGracePeriodSeconds || abandoned.has(uidOf(before))) return;
    if (requests.deleters(key).join() === 'pod-garbage-collector')
      world.violation('deletion', `the pod collector forces ${describe(before)}, but its node is in service`);
  });

  history.onChange((change) => {
    const { key, before, after } = change;
    if (after && isWaiting(after)) wasInForeground.add(uidOf(after));
    // As in Kubernetes, a later deletion with a cascading policy removes the orphan finalizer. The dependents that
    // still name the owner are then collected.
    const stopsOrphaning = before && hasFinalizer(before, 'orphan') && !(after && hasFinalizer(after, 'orphan'));
    if (stopsOrphaning && requests.userCascades(key, uidOf(before))) orphans.delete(uidOf(before));
    if (!before || !startsDeletion(change)) return;
    if (after && hasFinalizer(after, 'orphan'))
      orphans.set(uidOf(after), new Set(history.all().flatMap((one) => (isOwnedBy(one, after) ? uidOf(one) : []))));
    if (selfRemoving.has(change.resource) || goesWithItsContainer(history, change)) return;
    const actors = requests.deleters(key);
    if (actors.length === 0) world.violation('deletion', `${describe(before)} is deleted, and nobody has asked for it`);
    const objections = actors.map((actor) => objection(actor, before));
    if (actors.length > 0 && !objections.includes(undefined))
      world.violation('live owner', `${actors[0]} deletes ${describe(before)}, but ${objections[0]}`);
  });

  history.on<PersistentVolumeClaim>(resources.persistentVolumeClaims, ({ before, after }) => {
    if (!before || after) return;
    const user = history.pods.find((pod) => claimsOf(pod).includes(pathOf(before)) && pod.status?.phase === 'Running');
    if (user) world.violation('volume in use', `${describe(before)} is removed while ${describe(user)} runs`);
  });
}

/** Whether the owner is in foreground deletion and still waits for its dependents. */
function isWaiting(owner: TypedObject): boolean {
  return isDeleting(owner) && hasFinalizer(owner, 'foregroundDeletion');
}

/** Whether the changed object's namespace or CustomResourceDefinition is being deleted. */
function goesWithItsContainer(history: History, { resource, before }: Change): boolean {
  const [definitions, { metadata }] = widgetDefinition;
  const namespace = history.get(resources.namespaces, before?.metadata?.namespace ?? '');
  const definition = resource === widgets.resource ? history.get(definitions, metadata!.name!) : undefined;
  return [namespace, definition].some((container) => container && isDeleting(container));
}

function isAbandoned(history: History, { spec }: Pod): boolean {
  if (!spec?.nodeName) return false;
  const node = history.get<Node>(resources.nodes, spec.nodeName);
  return !node || node.spec?.taints?.some(({ key }) => key === 'node.kubernetes.io/out-of-service') === true;
}

function surplusPods(history: History, set: StatefulSet): Pod[] {
  const prefix = `${pathOf(set)}-`;
  return history.pods.filter(
    (pod) => pathOf(pod).startsWith(prefix) && Number(pathOf(pod).slice(prefix.length)) >= set.spec!.replicas!,
  );
}
