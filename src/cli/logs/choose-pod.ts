/** Which pod and container `logs TYPE/NAME` reads, by kubectl's rules. Pure. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { LabelSelector } from '../../api/generated/types/meta-v1.ts';
import { formatLabelSelector, fromLabelSelector } from '../../api/meta/label-selector.ts';
import type { TypedObject } from '../../api/types.ts';

const defaultContainerAnnotation = 'kubectl.kubernetes.io/default-container';
const phases = ['Running', 'Unknown', 'Pending'];

/** Returns the object's pod selector, or an empty string if it has none. */
export function podSelectorOf(object: TypedObject): string {
  const selector = (object as { spec?: { selector?: unknown } }).spec?.selector;
  const isPlainMap = object.apiVersion === 'v1';
  const requirements = fromLabelSelector(
    (isPlainMap ? { matchLabels: selector } : selector) as LabelSelector | undefined,
  );
  return formatLabelSelector(requirements ?? []);
}

/** The pod that most likely has a useful log: scheduled, running, ready for longest, restarted most often, oldest. */
export function choosePod(pods: readonly Pod[]): Pod | undefined {
  const ranked = pods.map((pod) => ({ pod, rank: rankOf(pod) }));
  ranked.sort((a, b) => a.rank.map((value, index) => value - b.rank[index]!).find(Boolean) ?? 0);
  return ranked[0]?.pod;
}

function rankOf({ metadata, spec, status }: Pod): number[] {
  const ready = status?.conditions?.find(({ type, status }) => type === 'Ready' && status === 'True');
  return [
    spec?.nodeName ? 0 : 1,
    Math.max(0, phases.indexOf(status?.phase ?? 'Pending')),
    ready ? 0 : 1,
    Date.parse(ready?.lastTransitionTime ?? ''),
    -Math.max(0, ...(status?.containerStatuses ?? []).map(({ restartCount }) => restartCount)),
    Date.parse(metadata?.creationTimestamp ?? ''),
  ];
}

/** Returns the default container, with a notice for standard error if the pod has several and names no default. */
export function defaultContainer({ metadata, spec }: Pod): { name: string; notice?: string } {
  const names = (spec?.containers ?? []).map(({ name }) => name);
  const initNames = (spec?.initContainers ?? []).map(({ name }) => name);
  const annotated = metadata?.annotations?.[defaultContainerAnnotation] ?? '';
  if ([...names, ...initNames].includes(annotated)) return { name: annotated };
  const all = [...names, ...initNames.map((name) => `${name} (init)`)];
  const name = names[0] ?? '';
  return all.length > 1 ? { name, notice: `Defaulted container "${name}" out of: ${all.join(', ')}` } : { name };
}
