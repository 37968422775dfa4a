/** Computes which mirror pods to create and which to delete. Pure. */
import type { WantedPod } from '../pod/types.ts';
import { configAnnotations } from './annotations.ts';

export interface MirrorPlan {
  /** The mirror pods to create. The master adds the Node as their owner. */
  readonly create: readonly WantedPod[];
  readonly remove: readonly WantedPod[];
}

export function isMirrorOf(mirror: WantedPod, pod: WantedPod): boolean {
  return mirror.metadata.annotations?.[configAnnotations.mirror] === pod.metadata.uid;
}

/** `statics` are the static pods that are running or stopping. `mirrors` are this node's mirror pods in the API. */
export function planMirrors(statics: Iterable<WantedPod>, mirrors: Iterable<WantedPod>): MirrorPlan {
  const byName = new Map([...statics].map((pod) => [nameOf(pod), pod]));
  const remove: WantedPod[] = [];
  const taken = new Set<string>();
  for (const mirror of mirrors) {
    const pod = byName.get(nameOf(mirror));
    taken.add(nameOf(mirror));
    // Deleting a mirror pod does not stop the static pod. The mirror is removed and then recreated.
    if (!pod || !isMirrorOf(mirror, pod) || mirror.metadata.deletionTimestamp) remove.push(mirror);
  }
  const create = [...byName.values()].filter((pod) => !taken.has(nameOf(pod))).map(mirrorOf);
  return { create, remove };
}

export function mirrorOf({ apiVersion, kind, metadata, spec }: WantedPod): WantedPod {
  const { uid, name, namespace, labels } = metadata;
  const annotations = { ...metadata.annotations, [configAnnotations.mirror]: uid };
  return { apiVersion, kind, metadata: { name, namespace, uid, ...(labels && { labels }), annotations }, spec };
}

function nameOf({ metadata }: WantedPod): string {
  return `${metadata.namespace}/${metadata.name}`;
}
