/** The Kubernetes annotations that identify static pods and their mirror pods. Pure. */
import type { Pod } from '../../api/generated/types/core-v1.ts';

export const configAnnotations = {
  /** The pod's source: `file` or `api`. */
  source: 'kubernetes.io/config.source',
  hash: 'kubernetes.io/config.hash',
  seen: 'kubernetes.io/config.seen',
  /** Set on a mirror pod: the hash of its static pod, which is that pod's UID on the node. */
  mirror: 'kubernetes.io/config.mirror',
} as const;

/**
 * Whether the pod comes from a manifest file on the node. Pods from the API never count as static; see
 * {@link asFromApi}.
 */
export function isStatic({ metadata }: Pod): boolean {
  return metadata?.annotations?.[configAnnotations.source] === 'file';
}

export function isMirror({ metadata }: Pod): boolean {
  return metadata?.annotations?.[configAnnotations.mirror] !== undefined;
}

/**
 * Overwrites the source annotation of a pod from the API if it claims another source. Only pods that the node read from
 * a file are static, so an annotation must not make an API pod critical.
 */
export function asFromApi<P extends Pod>(pod: P): P {
  const { annotations } = pod.metadata ?? {};
  if ((annotations?.[configAnnotations.source] ?? 'api') === 'api') return pod;
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations: { ...annotations, [configAnnotations.source]: 'api' } },
  };
}
