/** Compiles a NetworkPolicy into a form that can be matched against pods and rendered as rules. Pure. */
import type { NetworkPolicy, NetworkPolicyPeer, NetworkPolicyPort } from '../../api/generated/types/networking-v1.ts';
import { fromLabelSelector, type LabelRequirements, matchesLabels } from '../../api/meta/label-selector.ts';

export type Direction = 'ingress' | 'egress';

export interface Policy {
  /** `namespace/name`. */
  readonly key: string;
  readonly namespace: string;
  /** The pod selector. Undefined selects no pods. */
  readonly pods: LabelRequirements | undefined;
  /** Undefined if the policy does not apply to this direction. An empty list allows nothing. */
  readonly ingress: readonly PolicyRule[] | undefined;
  readonly egress: readonly PolicyRule[] | undefined;
}

export interface PolicyRule {
  /** Undefined matches all peers. */
  readonly peers: readonly Peer[] | undefined;
  /** Undefined matches all ports and protocols. */
  readonly ports: readonly PortMatch[] | undefined;
}

export type Peer =
  | { readonly kind: 'block'; readonly range: string; readonly except: readonly string[] }
  | { readonly kind: 'pods'; readonly selection: Selection };

/** A selection of pods across the cluster. */
export interface Selection {
  /** Equal selections have equal keys. */
  readonly key: string;
  /** One namespace by its name, or namespaces by their labels. */
  readonly namespace: string | LabelRequirements;
  readonly pods: LabelRequirements;
}

export interface PortMatch {
  /** The protocol in lowercase. */
  readonly protocol: string;
  /** The first port of the range. If it and `name` are undefined, all ports of the protocol match. */
  readonly first?: number;
  readonly last?: number;
  /** A named port, whose number may differ per pod. */
  readonly name?: string;
}

export interface PolicyPod {
  readonly key: string;
  readonly uid: string;
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly addresses: readonly string[];
  readonly node: string;
  /** Policies treat a hostNetwork pod as its node. */
  readonly hostNetwork: boolean;
  readonly ports: readonly { readonly name: string; readonly protocol: string; readonly port: number }[];
}

export type NamespaceLabels = (namespace: string) => Readonly<Record<string, string>> | undefined;

export function compilePolicy({ metadata, spec }: NetworkPolicy): Policy {
  const { namespace = '', name = '' } = metadata ?? {};
  const types = spec?.policyTypes ?? ['Ingress', ...(spec?.egress ? ['Egress'] : [])];
  const rule = (peers: readonly NetworkPolicyPeer[] | undefined, ports: readonly NetworkPolicyPort[] | undefined) => ({
    peers: peers?.length ? peers.map((peer) => compilePeer(peer, namespace)) : undefined,
    ports: ports?.length ? ports.map(compilePort) : undefined,
  });
  return {
    key: `${namespace}/${name}`,
    namespace,
    // The field is required; a missing one selects all pods, as an empty one does.
    pods: fromLabelSelector(spec?.podSelector ?? {}),
    ingress: types.includes('Ingress') ? (spec?.ingress ?? []).map(({ from, ports }) => rule(from, ports)) : undefined,
    egress: types.includes('Egress') ? (spec?.egress ?? []).map(({ to, ports }) => rule(to, ports)) : undefined,
  };
}

export function selects(policy: Policy, pod: PolicyPod): boolean {
  return (
    !pod.hostNetwork &&
    pod.namespace === policy.namespace &&
    policy.pods !== undefined &&
    matchesLabels(policy.pods, pod.labels)
  );
}

export function isSelected({ namespace, pods }: Selection, pod: PolicyPod, labelsOf: NamespaceLabels): boolean {
  if (pod.hostNetwork) return false;
  if (typeof namespace === 'string') {
    if (pod.namespace !== namespace) return false;
  } else {
    const labels = labelsOf(pod.namespace);
    if (!labels || !matchesLabels(namespace, labels)) return false;
  }
  return matchesLabels(pods, pod.labels);
}

const nobody: LabelRequirements = [{ key: 'nobody', operator: 'Gt', values: ['0'] }];

function compilePeer({ ipBlock, namespaceSelector, podSelector }: NetworkPolicyPeer, own: string): Peer {
  if (ipBlock) return { kind: 'block', range: ipBlock.cidr, except: ipBlock.except ?? [] };
  const namespace = namespaceSelector ? (fromLabelSelector(namespaceSelector) ?? nobody) : own;
  const pods = podSelector ? (fromLabelSelector(podSelector) ?? nobody) : [];
  return { kind: 'pods', selection: { key: JSON.stringify([namespace, pods]), namespace, pods } };
}

function compilePort({ protocol = 'TCP', port, endPort }: NetworkPolicyPort): PortMatch {
  const lower = protocol.toLowerCase();
  if (port === undefined || port === null) return { protocol: lower };
  if (typeof port === 'string' && !/^\d+$/.test(port)) return { protocol: lower, name: port };
  return { protocol: lower, first: Number(port), last: endPort ?? Number(port) };
}
