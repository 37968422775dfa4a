/**
 * Checks that no ReplicaSet or Job creates more active pods than it specifies, and that the scheduler never exceeds a
 * node's CPU capacity. As in Kubernetes, neither is guaranteed right after a write with an unknown outcome.
 */
import type { Node, Pod } from '../../../src/api/generated/types/core-v1.ts';
import { type KubernetesObject, resources } from '../../../src/api/types.ts';
import { cpusOf, describe, freeCpus, isActive, isOwnedBy, uidOf } from '../objects.ts';
import type { World } from '../world.ts';

/** A controller may still act on a ReplicaSet's previous replica count for this long after it changed. */
const staleMs = 40_000;

function sizeOf({ kind, spec }: KubernetesObject): number | undefined {
  const { replicas, parallelism } = spec as { replicas?: number; parallelism?: number };
  return kind === 'Job' ? parallelism : replicas;
}

export function checkPlacement(world: World): void {
  const { history, events, requests } = world;
  const formerSizes: { readonly uid: string; readonly size: number; readonly untilMs: number }[] = [];
  /** Maps each pod's UID to the UID of the owner that the pod was created for. */
  const creators = new Map<string, string>();

  history.on<KubernetesObject>(resources.replicaSets, ({ before }) => {
    if (before) formerSizes.push({ uid: uidOf(before), size: sizeOf(before)!, untilMs: events.nowMs });
  });

  function created(pod: Pod): void {
    const owner = history.withUid<KubernetesObject>(pod.metadata?.ownerReferences?.[0]?.uid ?? '');
    // Counts only pods that a ReplicaSet or Job created. A pod that a user copied has no `generateName`.
    if (!owner || !pod.metadata?.generateName || (owner.kind !== 'ReplicaSet' && owner.kind !== 'Job')) return;
    const uid = uidOf(owner);
    creators.set(uidOf(pod), uid);
    const former = formerSizes.filter((one) => one.uid === uid && events.nowMs - one.untilMs < staleMs);
    const most = Math.max(sizeOf(owner)!, ...former.map(({ size }) => size));
    const own = history.pods.filter(
      (one) => creators.get(uidOf(one)) === uid && isOwnedBy(one, owner) && isActive(one),
    );
    if (own.length > most && !requests.isUncertain(uid))
      world.violation('surplus pod', `${describe(owner)} asks for at most ${most} pods, and has created ${own.length}`);
  }

  function bound(pod: Pod, nodeName: string): void {
    const node = history.get<Node>(resources.nodes, nodeName);
    if (node && cpusOf(pod) > 0 && freeCpus(node, history.pods) < 0 && !requests.isUncertain('binding'))
      world.violation('node capacity', `${describe(pod)} is bound to ${nodeName}, which has no CPU left`);
  }

  history.on<Pod>(resources.pods, ({ before, after }) => {
    if (after && !before) created(after);
    else if (after?.spec?.nodeName && !before?.spec?.nodeName) bound(after, after.spec.nodeName);
  });
}
