/**
 * Checks that no object is garbage-collected while its owner exists, that orphaned objects survive, and that every
 * deletion was requested for a valid reason.
 */
import type { PersistentVolumeClaim } from '../../../src/api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../../src/api/types.ts';
import type { Change, History } from '../history.ts';
import { claimsOf, describe, hasFinalizer, isDeleting, isOwnedBy, pathOf, startsDeletion, uidOf } from '../objects.ts';
import { widgetDefinition, widgets } from '../users/manifests.ts';
import type { World } from '../world.ts';

/** Resources that are deleted without a request: Events expire, and an IPAddress is deleted with its Service. */
const selfRemoving = new Set(['events', 'ipaddresses']);

export function checkDeletions(world: World): void {
  const { history, requests } = world;
  /**
   * Maps the UID of each owner that was deleted with `--cascade=orphan` to the UIDs of its dependents at that moment.
   */
  const orphans = new Map<string, ReadonlySet<string>>();

  /** Returns the reason why the garbage collector must not delete the object, or undefined if it may. */
  function reasonToKeep(object: TypedObject): string | undefined {
    const references = object.metadata?.ownerReferences ?? [];
    if (references.length === 0) return 'it has no owner';
    for (const { uid, kind, name } of references) {
      const owner = history.withUid(uid);
      if (orphans.get(uid)?.has(uidOf(object))) return `it was orphaned by ${kind} ${name}`;
      const isWaiting = owner && isDeleting(owner) && hasFinalizer(owner, 'foregroundDeletion');
      if (owner && isOwnedBy(object, owner) && !isWaiting) return `its owner ${describe(owner)} exists`;
    }
    return undefined;
  }

  function objection(actor: string, object: TypedObject): string | undefined {
    if (actor === 'generic-garbage-collector') return reasonToKeep(object);
    if (actor === 'node') return 'nobody has asked its node to stop it';
    if (actor === 'namespace-controller') return 'its namespace is not being deleted';
    return undefined;
  }

  history.onChange((change) => {
    const { key, before, after } = change;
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

/** Whether the changed object's namespace or CustomResourceDefinition is being deleted. */
function goesWithItsContainer(history: History, { resource, before }: Change): boolean {
  const [definitions, { metadata }] = widgetDefinition;
  const namespace = history.get(resources.namespaces, before?.metadata?.namespace ?? '');
  const definition = resource === widgets.resource ? history.get(definitions, metadata!.name!) : undefined;
  return [namespace, definition].some((container) => container && isDeleting(container));
}
