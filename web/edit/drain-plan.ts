/** Decides which pods a drain evicts, and why it skips the others. */
import type { KubernetesObject } from '../api/object.ts';

export interface Pod extends KubernetesObject {
  readonly spec?: KubernetesObject['spec'] & { readonly volumes?: readonly { readonly emptyDir?: unknown }[] };
  readonly status?: KubernetesObject['status'] & { readonly phase?: string };
}

export interface Fate {
  readonly pod: Pod;
  /** `lost` means that the pod can be evicted, but no controller would recreate it. */
  readonly type: 'goes' | 'stays' | 'lost';
  /** An explanation for the user, or an empty string. */
  readonly note: string;
}

export function planDrain(pods: readonly Pod[]): Fate[] {
  return pods.map((pod) => ({ pod, ...fateOf(pod) }));
}

/**
 * Plans again to include pods that arrived before the node was cordoned. An unfinished pod without a controller stays
 * unless the plan that the user confirmed already listed it as `lost`.
 */
export function replanDrain(confirmed: readonly Fate[], pods: readonly Pod[]): Fate[] {
  const seen = new Set(confirmed.filter(({ type }) => type === 'lost').map(({ pod }) => pod.metadata.uid));
  return planDrain(pods).map((fate) =>
    fate.type === 'lost' && !seen.has(fate.pod.metadata.uid)
      ? { ...fate, type: 'stays', note: 'no controller; created after this dialog opened' }
      : fate,
  );
}

function fateOf({ metadata, spec, status }: Pod): Omit<Fate, 'pod'> {
  const owner = metadata.ownerReferences?.find(({ controller }) => controller);
  const isOver = status?.phase === 'Succeeded' || status?.phase === 'Failed';
  if (metadata.annotations?.['kubernetes.io/config.mirror']) return { type: 'stays', note: 'static pod' };
  if (isOver) return { type: 'goes', note: 'finished' };
  if (owner?.kind === 'DaemonSet') return { type: 'stays', note: `managed by DaemonSet ${owner.name}` };
  if (!owner) return { type: 'lost', note: 'no controller will recreate it' };
  const hasScratch = spec?.volumes?.some(({ emptyDir }) => emptyDir !== undefined);
  return { type: 'goes', note: hasScratch ? 'its emptyDir data will be lost' : '' };
}
