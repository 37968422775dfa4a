/**
 * Parses the parts of a pod that scheduling needs: selectors become requirements, terms get matchers, and defaults are
 * filled in.
 */
import type { Pod, PodAffinityTerm, TopologySpreadConstraint } from '../api/generated/types/core-v1.ts';
import type { LabelSelector } from '../api/generated/types/meta-v1.ts';
import { canBeDeviceResource } from '../api/meta/class-resources.ts';
import { deviceClaimsOf } from '../api/meta/device-claims.ts';
import { fromLabelSelector, type LabelRequirement, type LabelRequirements } from '../api/meta/label-selector.ts';
import { claimNameOf } from '../api/meta/pod-claims.ts';
import { podRequests, toResources } from '../api/meta/pod-resources.ts';
import { toAmounts } from './cluster/amounts.ts';
import { marksOf, type PodMatcher, selectedPods } from './cluster/matcher.ts';
import { resizedRequests } from './resized-requests.ts';
import type { AffinityTerm, ClaimUse, ExtendedRequest, HostPort, Labels, PodShape, SpreadConstraint } from './types.ts';

/** The scheduler name of pods that do not set `spec.schedulerName`. */
export const schedulerName = 'default-scheduler';

/**
 * The request that scoring assumes for a pod that requests no CPU (100 millicores) or no memory (200 MiB), so that such
 * pods are spread too.
 */
const assumedCpuMillicores = 100;
const assumedMemoryBytes = 200 * 1024 * 1024;

const replicaOwners = ['ReplicaSet', 'StatefulSet', 'ReplicationController'];

type Spec = NonNullable<Pod['spec']>;

export function readShape(pod: Pod, id: string): PodShape {
  const { metadata, spec = { containers: [] } } = pod;
  const namespace = metadata?.namespace ?? '';
  const labels = metadata?.labels ?? {};
  const { uid: ownerUid, kind: ownerKind = '' } = metadata?.ownerReferences?.find((owner) => owner.controller) ?? {};
  const resized = resizedRequests(pod);
  const requests = toAmounts(resized ?? podRequests(spec));
  const { nodeAffinity, podAffinity, podAntiAffinity } = spec.affinity ?? {};
  const required = nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const tolerations = spec.tolerations ?? [];
  const term = (weight: number) => (one: PodAffinityTerm) => toTerm(one, namespace, labels, weight);
  const constraints = (isHard: boolean) =>
    (spec.topologySpreadConstraints ?? [])
      .filter((constraint) => (constraint.whenUnsatisfiable !== 'ScheduleAnyway') === isHard)
      .map((constraint) => toConstraint(constraint, namespace, labels));
  return {
    id,
    namespace,
    schedulerName: spec.schedulerName || schedulerName,
    labels,
    ownerUid,
    isReplica: replicaOwners.includes(ownerKind),
    marks: marksOf(labels, ownerUid),
    priority: spec.priority ?? 0,
    preempts: spec.preemptionPolicy !== 'Never',
    requests,
    scoredUse: { cpu: requests.cpu || assumedCpuMillicores, memory: requests.memory || assumedMemoryBytes },
    hostPorts: hostPorts(spec),
    images: [
      ...[...(spec.initContainers ?? []), ...spec.containers].flatMap(({ image }) => (image ? [image] : [])),
      ...volumeImagesOf(spec),
    ],
    nodeSelector: fromLabelSelector({ matchLabels: spec.nodeSelector ?? {} })!,
    requiredNodes: required?.nodeSelectorTerms,
    preferredNodes: nodeAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [],
    tolerations,
    affinity: (podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []).map(term(1)),
    antiAffinity: (podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []).map(term(1)),
    preferredAffinity: [
      ...(podAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map((one) =>
        term(one.weight)(one.podAffinityTerm),
      ),
      ...(podAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map((one) =>
        term(-one.weight)(one.podAffinityTerm),
      ),
    ],
    hardSpread: constraints(true),
    softSpread: constraints(false),
    claims: claimsOf(metadata?.name, spec),
    deviceClaims: deviceClaimsOf(pod),
    extendedRequests: requests.others.size > 0 ? extendedRequestsOf(spec) : [],
    requiredFeatures: requiredFeaturesOf(spec),
    isResizing: resized !== undefined,
    nodesId: JSON.stringify([spec.nodeSelector, required]),
    tolerationsId: JSON.stringify(tolerations),
  };
}

/**
 * Like {@link readShape}, for a pod whose shape was `earlier` before its labels changed. The label-independent parts
 * are reused.
 */
export function relabelled(earlier: PodShape, pod: Pod, id: string): PodShape {
  if (selectsByOwnLabels(pod.spec)) return readShape(pod, id);
  const labels = pod.metadata?.labels ?? {};
  const { namespace, ownerUid } = earlier;
  const anew = (one: SpreadConstraint) => ({ ...one, matchesItself: matchesItself(one.matcher, namespace, labels) });
  const [hardSpread, softSpread] = [earlier.hardSpread.map(anew), earlier.softSpread.map(anew)];
  return { ...earlier, id, labels, marks: marksOf(labels, ownerUid), hardSpread, softSpread };
}

function selectsByOwnLabels(spec: Spec | undefined): boolean {
  const hasKeys = (one: Pick<PodAffinityTerm, 'matchLabelKeys' | 'mismatchLabelKeys'>) =>
    one.matchLabelKeys !== undefined || one.mismatchLabelKeys !== undefined;
  return (
    spec?.topologySpreadConstraints?.some(hasKeys) ||
    [spec?.affinity?.podAffinity, spec?.affinity?.podAntiAffinity].some(
      (terms) =>
        terms?.requiredDuringSchedulingIgnoredDuringExecution?.some(hasKeys) ||
        terms?.preferredDuringSchedulingIgnoredDuringExecution?.some(({ podAffinityTerm }) => hasKeys(podAffinityTerm)),
    )
  );
}

const matchesItself = (matcher: PodMatcher, namespace: string, labels: Labels) =>
  matcher.matches({ namespace, labels, ownerUid: undefined }, () => undefined);

export function claimsOf(podName: string | undefined, spec: Pick<Spec, 'volumes'> | undefined): ClaimUse[] {
  return (spec?.volumes ?? []).flatMap((volume) => {
    const name = claimNameOf(podName, volume);
    return name === undefined ? [] : [{ name, isEphemeral: volume.ephemeral !== undefined }];
  });
}

export function volumeImagesOf(spec: Spec | undefined): string[] {
  return spec?.volumes?.flatMap(({ image }) => image?.reference ?? []) ?? [];
}

function extendedRequestsOf({ initContainers = [], containers }: Spec): ExtendedRequest[] {
  return [...initContainers, ...containers].flatMap(({ resources, restartPolicy }, container) => {
    const isInit = container < initContainers.length && restartPolicy !== 'Always';
    const amounts = toResources(resources?.requests);
    return [...amounts.keys()]
      .sort()
      .map((resource, position) => ({ resource, count: amounts.get(resource)!, container, position, isInit }))
      .filter(({ resource, count }) => count > 0 && canBeDeviceResource(resource));
  });
}

const restartsAll = ({ restartPolicyRules }: Spec['containers'][number]) =>
  restartPolicyRules?.some(({ action }) => action === 'RestartAllContainers');

export function requiredFeaturesOf(spec: Spec | undefined): string[] {
  const features: string[] = [];
  if (spec?.containers.some(restartsAll) || spec?.initContainers?.some(restartsAll))
    features.push('RestartAllContainersOnContainerExits');
  if (spec?.hostNetwork && spec.hostUsers === false) features.push('UserNamespacesHostNetworkSupport');
  return features;
}

/**
 * Without namespaces or a namespace selector, the term applies to its pod's namespace. An empty namespace selector
 * selects all.
 */
function toTerm(term: PodAffinityTerm, namespace: string, labels: Labels, weight: number): AffinityTerm {
  const { namespaces = [], namespaceSelector, matchLabelKeys, mismatchLabelKeys, labelSelector, topologyKey } = term;
  const matcher = selectedPods({
    namespaces: namespaces.length === 0 && !namespaceSelector ? [namespace] : namespaces,
    namespaceSelector: fromLabelSelector(namespaceSelector),
    labels: withKeys(labelSelector, labels, matchLabelKeys, mismatchLabelKeys),
  });
  return { matcher, topologyKey, weight };
}

function toConstraint(constraint: TopologySpreadConstraint, namespace: string, labels: Labels): SpreadConstraint {
  const matcher = selectedPods({
    namespaces: [namespace],
    labels: withKeys(constraint.labelSelector, labels, constraint.matchLabelKeys),
  });
  return {
    matcher,
    matchesItself: matchesItself(matcher, namespace, labels),
    topologyKey: constraint.topologyKey,
    maxSkew: constraint.maxSkew,
    minDomains: constraint.minDomains ?? 1,
    honorsAffinity: constraint.nodeAffinityPolicy !== 'Ignore',
    honorsTaints: constraint.nodeTaintsPolicy === 'Honor',
  };
}

/**
 * Adds requirements for the same value as the pod's own label (`matchLabelKeys`) or a different one
 * (`mismatchLabelKeys`). Keys that the pod lacks are ignored.
 */
function withKeys(
  selector: LabelSelector | undefined,
  labels: Labels,
  same: readonly string[] = [],
  other: readonly string[] = [],
): LabelRequirements | undefined {
  const requirements = fromLabelSelector(selector);
  if (!requirements) return undefined;
  const own = (operator: 'In' | 'NotIn') => (key: string) =>
    Object.hasOwn(labels, key) ? [{ key, operator, values: [labels[key]!] } satisfies LabelRequirement] : [];
  return [...requirements, ...same.flatMap(own('In')), ...other.flatMap(own('NotIn'))];
}

function hostPorts(spec: Spec): HostPort[] {
  const result: HostPort[] = [];
  for (const container of [...(spec.initContainers ?? []), ...spec.containers]) {
    for (const port of container.ports ?? []) {
      if (!port.hostPort) continue;
      result.push({ protocol: port.protocol || 'TCP', ip: port.hostIP || '0.0.0.0', port: port.hostPort });
    }
  }
  return result;
}
