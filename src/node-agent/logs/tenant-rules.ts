/**
 * Decides where a pipeline outside kube-system may connect. The agent connects from the host network, which
 * NetworkPolicies do not restrict, so it evaluates them itself: a pipeline can reach what a pod in its namespace can
 * reach, but no node or master. Pure.
 */
import { isIP } from 'node:net';
import { publishedHosts } from '../../api/image-registry/hosts.ts';
import { canonicalAddress, familyOf } from '../../api/meta/address-range.ts';
import { splitHostPort } from '../../lib/outgoing/index.ts';
import { judge } from '../../network/explain/judge.ts';
import { compilePolicy, type PolicyPod } from '../../network/policies/compile.ts';
import { policyPod } from '../../network/policies/planner.ts';
import { rangeContains } from '../../network/range.ts';
import { backendsOf } from '../../network/services/backends.ts';
import { frontsOf, isProxied } from '../../network/services/fronts.ts';
import type { NetworkView } from '../../network/view.ts';

export type KnownNetwork = Pick<
  NetworkView,
  'complete' | 'namespaces' | 'nodes' | 'pods' | 'policies' | 'services' | 'endpointSlices'
>;

export interface Target {
  readonly address: string;
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
}

const ofNodes = 'a LogPipeline outside kube-system may not send to nodes or masters';

export class TenantRules {
  readonly #view: KnownNetwork;
  readonly #namespace: string;
  readonly #localAddresses: readonly string[];

  /** `localAddresses` are the addresses of this host's interfaces. */
  constructor(view: KnownNetwork, namespace: string, localAddresses: readonly string[]) {
    this.#view = view;
    this.#namespace = namespace;
    this.#localAddresses = localAddresses;
  }

  /**
   * Returns the usable endpoints behind a Service's address and port; undefined for any other target. The caller dials
   * one of them itself, because the kernel might choose one that is not allowed.
   */
  endpointsOf({ address, port, protocol }: Target): Target[] | undefined {
    const family = familyOf(address);
    for (const service of this.#view.services.values()) {
      const key = `${address} . ${protocol} . ${port}`;
      const front = isProxied(service) ? frontsOf(service, family).find((one) => one.key === key) : undefined;
      if (!front) continue;
      const slices = [...this.#view.endpointSlices.values()].filter(
        ({ metadata }) =>
          metadata?.namespace === service.metadata?.namespace &&
          metadata?.labels?.['kubernetes.io/service-name'] === service.metadata?.name,
      );
      const { cluster } = backendsOf(service, front.port, slices, family, { node: '', zone: undefined });
      return cluster.map((backend) => ({ address: normalized(backend.address), port: backend.port, protocol }));
    }
    return undefined;
  }

  /** Returns why the pipeline may not connect directly to the target, or undefined if it may. */
  refusal(target: Target): string | undefined {
    const isTarget = (address: string | undefined) => !!address && normalized(address) === target.address;
    if (this.#machineAddresses().some(isTarget)) return ofNodes;
    // Refuses Service addresses: a load balancer address may belong to a node, and the kernel would translate an
    // endpoint that is itself a Service.
    if (this.#serviceAddresses().some(isTarget) || this.endpointsOf(target))
      return 'the destination is the address of a Service that has no usable endpoint for that port';
    const pods = [...this.#view.pods.values()].filter(({ spec }) => !spec?.hostNetwork);
    const receivers = pods.filter(({ status }) => status?.podIPs?.some(({ ip }) => isTarget(ip))).map(policyPod);
    // Refuses an address in a pod CIDR that belongs to no known pod. It may be a node's bridge, or a pod whose labels
    // are not known yet.
    if (receivers.length === 0 && this.#podRanges().some((range) => rangeContains(range, target.address)))
      return "the destination is in a node's pod CIDR, but no known pod has that address";
    const own = pods.filter(({ metadata }) => metadata?.namespace === this.#namespace).map(policyPod);
    // Two pods can briefly have the same address while it is reused, so all must be allowed.
    const isAllowed = (receivers.length > 0 ? receivers : [undefined]).every((pod) => this.#mayReach(own, pod, target));
    return isAllowed
      ? undefined
      : `NetworkPolicies allow no pod in namespace ${this.#namespace} to connect to the destination`;
  }

  #mayReach(own: readonly PolicyPod[], receiver: PolicyPod | undefined, { address, port, protocol }: Target): boolean {
    const { namespaces, policies: all } = this.#view;
    const policies = [...all.values()]
      .filter(({ metadata }) => metadata?.namespace === this.#namespace || metadata?.namespace === receiver?.namespace)
      .map(compilePolicy);
    const labelsOf = (name: string) =>
      namespaces.has(name) ? (namespaces.get(name)!.metadata?.labels ?? {}) : undefined;
    // A pod can always reach itself, so the receiver does not count as a source.
    const others = own.filter(({ key }) => key !== receiver?.key);
    return (others.length > 0 ? others : [unlabeledPod(this.#namespace)]).some((pod) => {
      const from = { pod, address: pod.addresses.find((one) => familyOf(one) === familyOf(address)) ?? '' };
      const packet = { from, to: { pod: receiver, address }, protocol, port };
      return (
        judge(policies, 'egress', packet, labelsOf).allowed && judge(policies, 'ingress', packet, labelsOf).allowed
      );
    });
  }

  #machineAddresses(): string[] {
    const api = this.#view.endpointSlices.get('default/kubernetes');
    return [
      ...this.#localAddresses,
      ...[...this.#view.nodes.values()].flatMap(({ status }) => status?.addresses?.map(({ address }) => address) ?? []),
      ...(api?.endpoints?.flatMap(({ addresses }) => addresses) ?? []),
      ...publishedHosts(api).map((host) => splitHostPort(host).host),
    ];
  }

  #serviceAddresses(): (string | undefined)[] {
    return [...this.#view.services.values()].flatMap(({ spec, status }) => [
      ...(spec?.clusterIPs ?? [spec?.clusterIP]),
      ...(status?.loadBalancer?.ingress ?? []).filter(({ ipMode }) => ipMode !== 'Proxy').map(({ ip }) => ip),
    ]);
  }

  #podRanges(): string[] {
    return [...this.#view.nodes.values()].flatMap(
      ({ spec }) => spec?.podCIDRs ?? (spec?.podCIDR ? [spec.podCIDR] : []),
    );
  }
}

/**
 * Returns a pod without labels, which represents the namespace when it has no other pod to evaluate the policies for.
 * For example, the logs of deleted pods may still have to be sent.
 */
function unlabeledPod(namespace: string): PolicyPod {
  return { key: '', uid: '', namespace, labels: {}, addresses: [], node: '', hostNetwork: false, ports: [] };
}

/** Returns the canonical form of an address, without a zone. An IPv4-mapped IPv6 address becomes IPv4. */
export function normalized(address: string): string {
  if (isIP(address) !== 6) return address;
  const canonical = canonicalAddress(address.replace(/%.*/, ''));
  const [, high, low] = /^::ffff:([\da-f]+):([\da-f]+)$/.exec(canonical) ?? [];
  if (high === undefined || low === undefined) return canonical;
  return [high, low].flatMap((group) => [Number.parseInt(group, 16) >> 8, Number.parseInt(group, 16) & 255]).join('.');
}
