/** Finds the HorizontalPodAutoscaler that controls a workload's replicas. */
import { getJson } from './call.ts';
import { type Kind, kindById, pathOf } from './kinds.ts';
import type { KubernetesObject } from './object.ts';
import { reach } from './persist.ts';
import { mayList } from './rights.ts';

const id = 'horizontalpodautoscalers.autoscaling';

export interface Autoscaler {
  /** The autoscaler's `Kind.id`, for the link to its page. */
  readonly kind: string;
  readonly name: string;
  readonly least: number;
  readonly most: number;
}

interface Found {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly scaleTargetRef: { readonly apiVersion?: string; readonly kind: string; readonly name: string };
    readonly minReplicas?: number;
    readonly maxReplicas: number;
  };
}

/** Returns undefined if the workload has no autoscaler that this user may see. */
export async function findAutoscaler(
  { group, kind }: Kind,
  { metadata }: KubernetesObject,
  signal: AbortSignal,
): Promise<Autoscaler | undefined> {
  const { namespace = '', name } = metadata;
  const autoscalers = kindById(id);
  if (!autoscalers || !mayList(autoscalers, namespace)) return undefined;
  const { items } = await reach(() => getJson<{ items: Found[] }>(pathOf(autoscalers, namespace), { signal }), signal);
  const found = items.find(({ spec: { scaleTargetRef: of } }) => {
    const [ofGroup = ''] = of.apiVersion?.includes('/') ? of.apiVersion.split('/') : [''];
    return ofGroup === group && of.kind === kind && of.name === name;
  });
  if (!found) return undefined;
  return { kind: id, name: found.metadata.name, least: found.spec.minReplicas ?? 1, most: found.spec.maxReplicas };
}
