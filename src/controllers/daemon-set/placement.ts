/** Decides which nodes should run a DaemonSet's pod, and builds that pod. Pure. */
import type { DaemonSet } from '../../api/generated/types/apps-v1.ts';
import type { Node, Pod, Taint, Toleration } from '../../api/generated/types/core-v1.ts';
import { matchesAnyTerm } from '../../api/meta/node-selector.ts';
import { tolerates } from '../../api/meta/tolerates.ts';
import { podOfTemplate } from '../workloads/pod-of-template.ts';
import { revisionHashLabel } from '../workloads/revisions.ts';

const generationAnnotation = 'deprecated.daemonset.template.generation';
export const generationLabel = 'pod-template-generation';
const nodeNameField = 'metadata.name';

const always = (name: string, effect: string): Toleration => ({
  key: `node.kubernetes.io/${name}`,
  operator: 'Exists',
  effect,
});
/** Tolerations added to every daemon pod, so that it can start or stay on an unhealthy or cordoned node. */
const added: readonly Toleration[] = [
  always('not-ready', 'NoExecute'),
  always('unreachable', 'NoExecute'),
  always('disk-pressure', 'NoSchedule'),
  always('memory-pressure', 'NoSchedule'),
  always('pid-pressure', 'NoSchedule'),
  always('unschedulable', 'NoSchedule'),
];
const addedOnHostNetwork = always('network-unavailable', 'NoSchedule');

export interface Placement {
  /** Whether to create a pod if the node has none. */
  readonly wanted: boolean;
  /** Whether an existing pod may stay. */
  readonly mayStay: boolean;
}

/** Returns a function that computes the DaemonSet's placement on a node. */
export function placementOf({ spec }: DaemonSet): (node: Node) => Placement {
  const pod = spec!.template.spec;
  const tolerations = tolerationsOf(spec!.template.spec);
  const terms = pod?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const selector = Object.entries(pod?.nodeSelector ?? {});
  return ({ metadata, spec: nodeSpec }) => {
    const name = metadata!.name!;
    const labels = metadata?.labels ?? {};
    const fits =
      (!pod?.nodeName || pod.nodeName === name) &&
      selector.every(([key, value]) => labels[key] === value) &&
      (!terms || matchesAnyTerm(terms, { name, labels }));
    if (!fits) return { wanted: false, mayStay: false };
    const refused = (nodeSpec?.taints ?? []).filter((taint) => isHard(taint) && !isTolerated(taint, tolerations));
    return { wanted: refused.length === 0, mayStay: refused.every(({ effect }) => effect !== 'NoExecute') };
  };
}

function isHard({ effect }: Taint): boolean {
  return effect === 'NoSchedule' || effect === 'NoExecute';
}

function isTolerated(taint: Taint, tolerations: readonly Toleration[]): boolean {
  return tolerations.some((toleration) => tolerates(toleration, taint));
}

function tolerationsOf(spec: Pod['spec']): Toleration[] {
  const own = spec?.tolerations ?? [];
  const all = spec?.hostNetwork ? [...added, addedOnHostNetwork] : added;
  const isGiven = (one: Toleration) =>
    own.some(({ key, operator, effect }) => key === one.key && operator === one.operator && effect === one.effect);
  return [...own, ...all.filter((one) => !isGiven(one))];
}

/** Builds a pod whose node affinity lets the scheduler bind it only to `node`. */
export function podForNode(daemonSet: DaemonSet, node: string, hash: string): Pod {
  const pod = podOfTemplate(daemonSet, daemonSet.spec?.template);
  const { metadata, spec } = pod;
  const generation = daemonSet.metadata?.annotations?.[generationAnnotation];
  const labels = {
    ...metadata?.labels,
    ...(generation && { [generationLabel]: generation }),
    [revisionHashLabel]: hash,
  };
  const nodeAffinity = {
    ...spec?.affinity?.nodeAffinity,
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [{ matchFields: [{ key: nodeNameField, operator: 'In', values: [node] }] }],
    },
  };
  return {
    ...pod,
    metadata: { ...metadata, labels },
    spec: { ...spec!, tolerations: tolerationsOf(spec), affinity: { ...spec?.affinity, nodeAffinity } },
  };
}

/** Returns the node that the pod is bound to or that its affinity targets. */
export function nodeOf({ spec }: Pod): string | undefined {
  if (spec?.nodeName) return spec.nodeName;
  const terms = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const field = terms?.flatMap(({ matchFields }) => matchFields ?? []).find(({ key }) => key === nodeNameField);
  return field?.values?.[0];
}

/**
 * Whether the pod has the current template. A matching template generation also counts, because users may delete
 * ControllerRevisions and with them the hashes.
 */
export function isUpToDate(daemonSet: DaemonSet, { metadata }: Pod, hash: string): boolean {
  const generation = daemonSet.metadata?.annotations?.[generationAnnotation];
  const labels = metadata?.labels ?? {};
  return labels[revisionHashLabel] === hash || (generation !== undefined && labels[generationLabel] === generation);
}
