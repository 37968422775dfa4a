/** Fetches what is needed to explain an unhealthy pod or workload. */
import type { Target } from '../actions/action.ts';
import { Failure, getJson } from '../api/call.ts';
import { kindById, pathOf } from '../api/kinds.ts';
import type { KubernetesObject } from '../api/object.ts';
import { mayList } from '../api/rights.ts';
import type { Pod } from '../pod/types.ts';
import { type Reason, reasonsOf, type Warning } from './reasons.ts';
import { stalledRollout, workloadReasons } from './workload.ts';

export interface Finding extends Reason {
  /** The pods that have this problem. Empty if it is a problem of the workload itself. */
  readonly pods: readonly string[];
}

/**
 * Returns the problems of a pod or workload. For a workload, `podNames` are the pods to inspect, and pods with the same
 * problem share one finding.
 */
export async function findProblems(
  { kind, object }: Target,
  podNames: readonly string[],
  signal: AbortSignal,
): Promise<Finding[]> {
  const warnings = await warningsOf(object, signal);
  if (kind.id === 'pods') {
    return reasonsOf(object as Pod, warnings).map((reason) => ({ ...reason, pods: [object.metadata.name] }));
  }
  const inspect = async (name: string) => {
    const pod = await podNamed(object.metadata.namespace, name, signal);
    return pod ? reasonsOf(pod, await warningsOf(pod, signal)).map((reason) => ({ ...reason, pods: [name] })) : [];
  };
  const byText = new Map<string, Finding>();
  for (const finding of (await Promise.all(podNames.map(inspect))).flat()) {
    const known = byText.get(finding.text);
    byText.set(finding.text, known ? { ...known, pods: [...known.pods, ...finding.pods] } : finding);
  }
  const own = (reasons: readonly Reason[]) => reasons.map((reason) => ({ ...reason, pods: [] }));
  return [...own(workloadReasons(kind.id, object, warnings)), ...byText.values(), ...own(stalledRollout(object))];
}

async function podNamed(namespace: string | undefined, name: string, signal: AbortSignal): Promise<Pod | undefined> {
  try {
    return await getJson<Pod>(pathOf(kindById('pods')!, namespace, name), { signal });
  } catch (error) {
    // Skip a pod that has just been deleted, or that the user may not get.
    if (error instanceof Failure && error.isFinal) return undefined;
    throw error;
  }
}

interface Event {
  readonly reason?: string;
  readonly message?: string;
  readonly involvedObject?: { readonly fieldPath?: string };
  readonly lastTimestamp?: string;
  readonly eventTime?: string;
}

async function warningsOf({ metadata }: Pick<KubernetesObject, 'metadata'>, signal: AbortSignal): Promise<Warning[]> {
  const { name, namespace = '', uid } = metadata;
  const events = kindById('events');
  if (!events || !mayList(events, namespace)) return [];
  const fieldSelector = `involvedObject.name=${name},involvedObject.uid=${uid},type=Warning`;
  const path = `${pathOf(events, namespace)}?${new URLSearchParams({ fieldSelector })}`;
  const { items } = await getJson<{ items: Event[] }>(path, { signal });
  return items.map(({ reason = '', message = '', involvedObject, lastTimestamp, eventTime }) => ({
    reason,
    message,
    fieldPath: involvedObject?.fieldPath,
    atMs: Date.parse(lastTimestamp ?? eventTime ?? '') || 0,
  }));
}
