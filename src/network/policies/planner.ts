/**
 * Builds this node's policy table from NetworkPolicies, pods and namespaces. The sender's node enforces egress and the
 * receiver's node enforces ingress. Updates are incremental: a new pod is matched once against each selection. No I/O.
 *
 * Established connections pass. A packet of a selected pod goes to the chain for the set of policies that select it.
 * That chain jumps to each policy's own chain, which accepts the allowed traffic, and ends in a drop. Traffic from a
 * node to its own pods, such as probes, passes none of these hooks.
 */
import { isIPv6 } from 'node:net';
import type { Namespace, Pod } from '../../api/generated/types/core-v1.ts';
import type { NetworkPolicy } from '../../api/generated/types/networking-v1.ts';
import { printedAddress } from '../intervals.ts';
import type { Chain, NftSet, Table } from '../nftables/types.ts';
import type { Problem } from '../problems.ts';
import type { Trial } from '../refusals.ts';
import type { NetworkChange } from '../view.ts';
import {
  compilePolicy,
  type Direction,
  isSelected,
  type Policy,
  type PolicyPod,
  type Selection,
  selects,
} from './compile.ts';
import { dropChain } from './drops.ts';
import { namedPortSet, rulesOf, selectionSet, shortHash } from './rules.ts';

export const policyTableName = 'trimast-policy';

interface Members {
  readonly selection: Selection;
  readonly pods: Map<string, PolicyPod>;
  /** The cached IPv4 and IPv6 sets; undefined if they must be rebuilt. */
  sets: readonly [NftSet, NftSet] | undefined;
}

interface CompiledPolicy {
  readonly object: NetworkPolicy;
  readonly policy: Policy;
  readonly chains: ReadonlyMap<string, Chain>;
  /** Why the policy's rules could not be generated. */
  readonly failure?: string;
}

/** Why the kernel refuses a policy's rules, if it does. */
type RefusalOf = (policy: NetworkPolicy) => string | undefined;

/**
 * The empty chain for a policy that cannot be loaded or is left out of a dry run. The policy still isolates its pods,
 * and allows nothing.
 */
const closed: Chain = { rules: [] };

const directions: readonly Direction[] = ['ingress', 'egress'];
const established = 'ct state established,related accept';
const neighbours =
  'icmpv6 type { nd-router-solicit, nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert } accept';
const toItself = ['ip saddr . ip daddr @self-4 accept', 'ip6 saddr . ip6 daddr @self-6 accept'];
const dispatch = {
  ingress: ['ip daddr vmap @ingress-4', 'ip6 daddr vmap @ingress-6'],
  egress: ['ip saddr vmap @egress-4', 'ip6 saddr vmap @egress-6'],
};
/**
 * Accepts DNS responses, which come from another node while this node's agent is down. Conntrack does not track DNS
 * traffic.
 */
const dnsAnswers = (address: string) =>
  `${isIPv6(address) ? 'ip6' : 'ip'} saddr ${address} meta l4proto { tcp, udp } th sport 53 accept`;
const filter = (hook: 'forward' | 'input', priority: number, rules: readonly string[]): Chain => ({
  hook: { type: 'filter', hook, priority },
  rules,
});
/** Forwarded packets pass two base chains, so a packet accepted for egress is still checked for ingress. */
const baseChains = (dns: readonly string[]): readonly [string, Chain][] => [
  ['forward-egress', filter('forward', 0, [established, ...toItself, ...dispatch.egress])],
  ['forward-ingress', filter('forward', 1, [established, ...dns.map(dnsAnswers), ...toItself, ...dispatch.ingress])],
  ['input-egress', filter('input', 0, [established, neighbours, ...dispatch.egress])],
  // All pods share one drop chain per direction, so that its counter outlives their rules.
  ...directions.map((direction): [string, Chain] => [dropChain(direction), { rules: ['counter drop'] }]),
];

export class PolicyPlanner {
  readonly #nodeName: string;
  readonly #pods = new Map<string, PolicyPod>();
  /** Local pods that the masters have not reported yet, by key. */
  readonly #early = new Map<string, PolicyPod>();
  readonly #policies = new Map<string, CompiledPolicy>();
  readonly #namespaces = new Map<string, Readonly<Record<string, string>>>();
  readonly #selections = new Map<string, Members>();
  readonly #groups = new Map<string, Chain>();
  readonly #baseChains: readonly [string, Chain][];
  #problems = new Map<string, Problem>();

  constructor(nodeName: string, dns: readonly string[] = []) {
    this.#nodeName = nodeName;
    // Policies allow DNS by selecting the kube-dns pods. Each agent serves DNS itself, so add a synthetic pod with
    // those labels.
    if (dns.length > 0) this.#pods.set(dnsPod(dns).key, dnsPod(dns));
    this.#baseChains = baseChains(dns);
  }

  get policyCount(): number {
    return this.#policies.size;
  }

  /** One problem for each policy that selects a local pod and whose rules the last plan had to leave out. */
  get problems(): Iterable<Problem> {
    return this.#problems.values();
  }

  apply(changes: readonly NetworkChange[]): void {
    for (const change of changes) {
      if (change.resource === 'networkpolicies') this.#policyChanged(change.key, change.object);
      else if (change.resource === 'namespaces') this.#namespaceChanged(change.key, change.object);
      else if (change.resource === 'pods') this.#podChanged(change.key, change.old, change.object);
    }
    if (changes.some(({ resource }) => resource === 'networkpolicies')) this.#renewSelections();
  }

  /** Adds a local pod that just received its addresses, before the masters report it. */
  addEarly(pod: PolicyPod): void {
    this.#early.set(pod.key, pod);
    this.#put(pod.key, pod);
  }

  /** Removes a pod that {@link addEarly} added and that has left this node. */
  removeEarly(uid: string): void {
    for (const [key, pod] of this.#early) {
      if (pod.uid !== uid) continue;
      this.#early.delete(key);
      if (this.#pods.get(key)?.uid === uid) this.#put(key, undefined);
    }
  }

  plan(refusalOf: RefusalOf = () => undefined): Table {
    this.#problems = new Map();
    return this.#table(({ object, policy, chains, failure }, direction) => {
      const why = failure ?? refusalOf(object);
      if (why === undefined) return chains.get(direction)!;
      const message = `node ${this.#nodeName} cannot load this policy, which now isolates the selected pods and allows nothing: ${why}`;
      this.#problems.set(policy.key, { object, reason: 'RulesNotLoaded', message });
      return closed;
    });
  }

  /**
   * Returns the policies that select a local pod, and a function that builds tables from subsets of them. `Refusals`
   * uses it to find rules that the kernel rejects.
   */
  trial(): Trial<NetworkPolicy> {
    const owners = new Map<string, NetworkPolicy>();
    const whole = this.#table(({ object, policy, chains }, direction) => {
      owners.set(chainName(direction, policy), object);
      return chains.get(direction) ?? closed;
    });
    const tablesOf = (objects: readonly NetworkPolicy[]) => {
      const open = new Set(objects);
      const chains = new Map(whole.chains);
      for (const [name, owner] of owners) if (!open.has(owner)) chains.set(name, closed);
      const named = namedSets(chains);
      const sets = [...whole.sets].filter(([name]) => !/^(pods|port)-/.test(name) || named.has(name.slice(0, -2)));
      return [{ ...whole, chains, sets: new Map(sets) }];
    };
    return { objects: [...new Set(owners.values())], tablesOf };
  }

  #table(chainOf: (policy: CompiledPolicy, direction: Direction) => Chain): Table {
    // Without policies the table has no hooks, so it adds no per-packet cost.
    if (this.#policies.size === 0) return { family: 'inet', name: policyTableName, chains: new Map(), sets: new Map() };
    const chains = new Map<string, Chain>(this.#baseChains);
    const verdicts = { ingress: new Map<string, string>(), egress: new Map<string, string>() };
    const self = new Map<string, string>();
    const usedGroups = new Set<string>();
    for (const pod of this.#subjects()) {
      for (const direction of directions) {
        const policies = this.#policiesOf(pod, direction);
        if (policies.length === 0) continue;
        const group = groupName(direction, policies);
        usedGroups.add(group);
        chains.set(group, this.#group(group, direction, policies));
        for (const one of policies) chains.set(chainName(direction, one.policy), chainOf(one, direction));
        for (const address of pod.addresses) verdicts[direction].set(address, `jump ${group}`);
      }
      for (const address of pod.addresses) self.set(`${address} . ${address}`, '');
    }
    for (const name of this.#groups.keys()) if (!usedGroups.has(name)) this.#groups.delete(name);
    const sets = new Map<string, NftSet>();
    for (const direction of directions)
      addFamilies(sets, direction, 'map', verdicts[direction], (type) => `${type} : verdict`);
    addFamilies(sets, 'self', 'set', self, (type) => `${type} . ${type}`);
    this.#addReferences(chains, sets);
    return { family: 'inet', name: policyTableName, chains, sets };
  }

  /** Pods of this node that some policy selects, except host-network pods. */
  *#subjects(): Generator<PolicyPod> {
    for (const pod of this.#pods.values()) {
      if (pod.node !== this.#nodeName || pod.hostNetwork) continue;
      for (const { policy } of this.#policies.values()) {
        if (!selects(policy, pod)) continue;
        yield pod;
        break;
      }
    }
  }

  #policiesOf(pod: PolicyPod, direction: Direction): CompiledPolicy[] {
    return [...this.#policies.values()]
      .filter(({ policy }) => policy[direction] !== undefined && selects(policy, pod))
      .sort((a, b) => (a.policy.key < b.policy.key ? -1 : 1));
  }

  #group(name: string, direction: Direction, policies: readonly CompiledPolicy[]): Chain {
    let chain = this.#groups.get(name);
    if (!chain) {
      chain = {
        rules: [
          ...policies.map(({ policy }) => `jump ${chainName(direction, policy)}`),
          `goto ${dropChain(direction)}`,
        ],
      };
      this.#groups.set(name, chain);
    }
    return chain;
  }

  /** Adds the sets of pods and named ports that this node's rules reference. */
  #addReferences(chains: ReadonlyMap<string, Chain>, sets: Map<string, NftSet>): void {
    const named = namedSets(chains);
    if (named.size === 0) return;
    for (const members of this.#selections.values()) {
      const name = selectionSet(members.selection.key);
      if (!named.has(name)) continue;
      members.sets ??= makeSets('set', addressElements(members.pods.values()), (type) => type);
      sets.set(`${name}-4`, members.sets[0]).set(`${name}-6`, members.sets[1]);
    }
    for (const [port, elements] of this.#namedPorts()) {
      if (!named.has(port)) continue;
      addFamilies(sets, port, 'set', elements, (type) => `${type} . inet_proto . inet_service`);
    }
  }

  /** Returns a set for every port name and protocol that a policy mentions, even if no pod has that port. */
  #namedPorts(): Map<string, Map<string, string>> {
    const all = new Map<string, Map<string, string>>();
    for (const { policy } of this.#policies.values())
      for (const direction of directions)
        for (const { ports = [] } of policy[direction] ?? [])
          for (const { name, protocol } of ports)
            if (name !== undefined) all.set(namedPortSet(name, protocol), new Map());
    if (all.size === 0) return all;
    for (const { addresses, ports, hostNetwork } of this.#pods.values()) {
      if (hostNetwork) continue;
      for (const { name, protocol, port } of ports)
        for (const address of addresses)
          all.get(namedPortSet(name, protocol))?.set(`${address} . ${protocol} . ${port}`, '');
    }
    return all;
  }

  #policyChanged(key: string, object: NetworkPolicy | undefined): void {
    if (!object) {
      this.#policies.delete(key);
      return;
    }
    const policy = compilePolicy(object);
    const chains = new Map<string, Chain>();
    try {
      for (const direction of directions) {
        const rules = policy[direction];
        if (rules) chains.set(direction, { rules: rulesOf(rules, direction) });
      }
      this.#policies.set(key, { object, policy, chains });
    } catch (error) {
      // Keep the policy as deny-all, which also stops tracking its selections.
      const isolating = { ...policy, ingress: policy.ingress && [], egress: policy.egress && [] };
      this.#policies.set(key, { object, policy: isolating, chains: new Map(), failure: (error as Error).message });
    }
  }

  #renewSelections(): void {
    const wanted = new Map<string, Selection>();
    for (const { policy } of this.#policies.values())
      for (const direction of directions)
        for (const { peers = [] } of policy[direction] ?? [])
          for (const peer of peers) if (peer.kind === 'pods') wanted.set(peer.selection.key, peer.selection);
    for (const key of this.#selections.keys()) if (!wanted.has(key)) this.#selections.delete(key);
    for (const [key, selection] of wanted) {
      if (this.#selections.has(key)) continue;
      const members: Members = { selection, pods: new Map(), sets: undefined };
      this.#selections.set(key, members);
      for (const pod of this.#pods.values()) this.#updateMembership(members, pod.key, pod);
    }
  }

  #namespaceChanged(name: string, object: Namespace | undefined): void {
    if (object) this.#namespaces.set(name, object.metadata?.labels ?? {});
    else this.#namespaces.delete(name);
    for (const members of this.#selections.values()) {
      if (typeof members.selection.namespace === 'string') continue;
      for (const pod of this.#pods.values()) if (pod.namespace === name) this.#updateMembership(members, pod.key, pod);
    }
  }

  #podChanged(key: string, old: Pod | undefined, object: Pod | undefined): void {
    const early = this.#early.get(key);
    if (early && (object ?? old)?.metadata?.uid !== early.uid) return;
    this.#early.delete(key);
    this.#put(key, object && policyPod(object));
  }

  #put(key: string, given: PolicyPod | undefined): void {
    const pod = given && { ...given, addresses: given.addresses.flatMap((one) => printedAddress(one) ?? []) };
    if (pod) this.#pods.set(key, pod);
    else this.#pods.delete(key);
    for (const members of this.#selections.values()) this.#updateMembership(members, key, pod);
  }

  #updateMembership(members: Members, key: string, pod: PolicyPod | undefined): void {
    const was = members.pods.get(key);
    const is = pod && isSelected(members.selection, pod, (name) => this.#namespaces.get(name)) ? pod : undefined;
    if (is) members.pods.set(key, is);
    else members.pods.delete(key);
    if (was?.addresses.join() !== is?.addresses.join()) members.sets = undefined;
  }
}

export function policyPod({ metadata, spec, status }: Pod): PolicyPod {
  const { namespace = '', name = '', uid = '', labels = {} } = metadata ?? {};
  const containers = [...(spec?.containers ?? []), ...(spec?.initContainers ?? []).filter(isSidecar)];
  return {
    key: `${namespace}/${name}`,
    uid,
    namespace,
    labels,
    addresses: (status?.podIPs ?? []).map(({ ip }) => ip),
    node: spec?.nodeName ?? '',
    hostNetwork: spec?.hostNetwork === true,
    ports: containers.flatMap(({ ports = [] }) =>
      ports.flatMap((port) =>
        port.name
          ? [{ name: port.name, protocol: (port.protocol ?? 'TCP').toLowerCase(), port: port.containerPort }]
          : [],
      ),
    ),
  };
}

function isSidecar({ restartPolicy }: { restartPolicy?: string | undefined }): boolean {
  return restartPolicy === 'Always';
}

function dnsPod(addresses: readonly string[]): PolicyPod {
  return {
    key: 'kube-system/kube-dns (every node)',
    uid: '',
    namespace: 'kube-system',
    labels: { 'k8s-app': 'kube-dns' },
    addresses,
    node: '',
    hostNetwork: false,
    ports: [
      { name: 'dns', protocol: 'udp', port: 53 },
      { name: 'dns-tcp', protocol: 'tcp', port: 53 },
    ],
  };
}

/** The sets of pods and of ports that rules refer to, without the family's suffix. */
function namedSets(chains: ReadonlyMap<string, Chain>): Set<string> {
  const named = new Set<string>();
  for (const { rules } of chains.values())
    for (const rule of rules) for (const [, name] of rule.matchAll(/@((?:pods|port)-[0-9a-f]{12})-/g)) named.add(name!);
  return named;
}

function groupName(direction: Direction, policies: readonly CompiledPolicy[]): string {
  return `${direction}-${shortHash(policies.map(({ policy }) => policy.key).join())}`;
}

function chainName(direction: Direction, policy: Policy): string {
  return `${direction}-of-${shortHash(policy.key)}`;
}

function addressElements(pods: Iterable<PolicyPod>): Map<string, string> {
  const elements = new Map<string, string>();
  for (const { addresses } of pods) for (const address of addresses) elements.set(address, '');
  return elements;
}

function makeSets(
  kind: 'set' | 'map',
  elements: ReadonlyMap<string, string>,
  type: (address: string) => string,
): readonly [NftSet, NftSet] {
  const ofFamily = (wanted: boolean) => new Map([...elements].filter(([key]) => isIPv6(key.split(' ')[0]!) === wanted));
  return [
    { kind, type: `type ${type('ipv4_addr')}`, elements: ofFamily(false) },
    { kind, type: `type ${type('ipv6_addr')}`, elements: ofFamily(true) },
  ];
}

function addFamilies(
  sets: Map<string, NftSet>,
  name: string,
  kind: 'set' | 'map',
  elements: ReadonlyMap<string, string>,
  type: (address: string) => string,
): void {
  const [four, six] = makeSets(kind, elements, type);
  sets.set(`${name}-4`, four).set(`${name}-6`, six);
}
