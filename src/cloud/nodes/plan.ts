/** Computes the fields that a Node takes from its machine, like the Kubernetes cloud node controller. Pure. */
import { isDeepStrictEqual } from 'node:util';
import type { Node, NodeAddress, Taint } from '../../api/generated/types/core-v1.ts';
import { providedAddressAnnotation, uninitializedTaint } from '../../api/kinds/node/of-cloud.ts';
import { canonicalAddress } from '../../api/meta/address-range.ts';
import type { Machine, NodeIdentity } from '../provider.ts';

/** Each pair is a label's current name and its deprecated name, which some programs still read. */
const zoneLabels = ['topology.kubernetes.io/zone', 'failure-domain.beta.kubernetes.io/zone'] as const;
const regionLabels = ['topology.kubernetes.io/region', 'failure-domain.beta.kubernetes.io/region'] as const;
const typeLabels = ['node.kubernetes.io/instance-type', 'beta.kubernetes.io/instance-type'] as const;
const reservedLabel = /(^|\.)(kubernetes|k8s)\.io\//;

export interface NodePlan {
  /** The reason why the Node cannot be initialized yet. */
  readonly problem?: string;
  /** `addresses`, `labels`, `providerId` and `taints` are set only if they must be written. */
  readonly addresses?: NodeAddress[];
  readonly labels?: Record<string, string>;
  readonly providerId?: string;
  /** All of the node's taints except the `uninitialized` taint. */
  readonly taints?: Taint[];
}

export function isUninitialized({ spec }: Node): boolean {
  return spec?.taints?.some(({ key }) => key === uninitializedTaint.key) ?? false;
}

/**
 * Whether the cloud manages the node: it has a provider ID or the `uninitialized` taint. Other nodes are left
 * unchanged.
 */
export function isOfCloud(node: Node): boolean {
  return node.spec?.providerID !== undefined || isUninitialized(node);
}

export function identityOf({ metadata, spec, status }: Node): NodeIdentity {
  return { name: metadata!.name!, providerId: spec?.providerID, addresses: status?.addresses };
}

export function planNode(node: Node, machine: Machine | undefined): NodePlan {
  const isNew = isUninitialized(node);
  if (!machine || machine.state === 'gone')
    return isNew
      ? {
          problem: machine
            ? "the cloud reports that the node's machine does not exist"
            : "the cloud does not know the node's machine",
        }
      : {};
  if (isNew && !node.spec?.providerID && !machine.providerId)
    return { problem: 'the cloud reports no provider ID for the machine' };
  const addresses = addressesOf(node, machine.addresses ?? []);
  if (typeof addresses === 'string') return isNew ? { problem: addresses } : {};
  const changed = addresses.length > 0 && !isDeepStrictEqual(addresses, node.status?.addresses ?? []);
  const plan: NodePlan = changed ? { addresses } : {};
  if (!isNew) return plan;
  const labels = labelsOf(node, machine);
  return {
    ...plan,
    ...(Object.keys(labels).length > 0 && { labels }),
    ...(!node.spec?.providerID && { providerId: machine.providerId! }),
    taints: (node.spec?.taints ?? []).filter(({ key }) => key !== uninitializedTaint.key),
  };
}

function labelsOf({ metadata }: Node, { zone, region, type, labels = {} }: Machine): Record<string, string> {
  const present = metadata?.labels ?? {};
  const wanted: Record<string, string> = {};
  for (const [label, value] of Object.entries(labels))
    if (!reservedLabel.test(label) && present[label] === undefined) wanted[label] = value;
  for (const label of zoneLabels) if (zone) wanted[label] = zone;
  for (const label of regionLabels) if (region) wanted[label] = region;
  for (const label of typeLabels) if (type) wanted[label] = type;
  return wanted;
}

/**
 * Returns the node's addresses, or an error message. If the agent has annotated the Node with its listen addresses,
 * those come first and replace all others of the same type.
 */
function addressesOf({ metadata, status }: Node, ofMachine: readonly NodeAddress[]): NodeAddress[] | string {
  const plain = ofMachine.map(({ type, address }) => ({ type, address }));
  if (plain.length === 0) return [];
  const hostnames = (status?.addresses ?? []).filter(({ type }) => type === 'Hostname');
  const all = plain.some(({ type }) => type === 'Hostname') ? plain : [...plain, ...hostnames];
  const provided = metadata?.annotations?.[providedAddressAnnotation];
  if (!provided) return all;
  const first: NodeAddress[] = [];
  for (const own of provided.split(',')) {
    const found = all.filter(({ address }) => sameAddress(address, own.trim()));
    if (found.length === 0)
      return `the machine's addresses do not include ${own.trim()}, on which the node's agent listens`;
    first.push(...found);
  }
  const types = new Set(first.map(({ type }) => type));
  return [...first, ...all.filter(({ type }) => !types.has(type))];
}

function sameAddress(a: string, b: string): boolean {
  try {
    return a === b || canonicalAddress(a) === canonicalAddress(b);
  } catch {
    // One of the two is a host name, not an IP address.
    return false;
  }
}
