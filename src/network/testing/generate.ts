/**
 * Generates Services and NetworkPolicies from a seed, with long lists, overlapping ranges and several spellings of IPv6
 * addresses.
 */
import type { Service } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import type { IPBlock, NetworkPolicy, NetworkPolicyPort } from '../../api/generated/types/networking-v1.ts';
import { bigintToAddress, type IpFamily } from '../../api/meta/address-range.ts';
import type { Prng } from '../../lib/prng.ts';

const protocols = ['TCP', 'UDP', 'SCTP'] as const;
const widthOf = (family: IpFamily) => (family === 'IPv4' ? 32 : 128);

export class Generator {
  readonly #prng: Prng;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  policy(namespace: string, name: string): NetworkPolicy {
    const prng = this.#prng;
    const peer = () =>
      prng.chance(0.9) ? { ipBlock: this.#block() } : { podSelector: { matchLabels: { app: prng.pick(['a', 'b']) } } };
    const rule = (side: string) => ({
      [side]: [peer(), ...this.#list(peer, 20)],
      ports: this.#list(() => this.#policyPort(), 300),
    });
    const spec = { podSelector: {}, ingress: this.#list(() => rule('from'), 3), egress: [rule('to')] };
    return { metadata: { namespace, name }, spec: { ...spec, policyTypes: ['Ingress', 'Egress'] } };
  }

  service(index: number): { service: Service; slices: EndpointSlice[] } {
    const prng = this.#prng;
    const name = `service-${index}`;
    const numbers = new Set([80, ...this.#list(() => prng.integer(1, 65_535), 20)]);
    const ports = [...numbers].map((port) => ({ name: `p${port}`, port, protocol: prng.pick(protocols) }));
    const clusterIPs = [
      this.#spell(0x0a60_0001n + BigInt(index), 'IPv4'),
      this.#spell((0xfd96n << 112n) + BigInt(index + 1), 'IPv6'),
    ];
    // Draws from only nine values, so that Services name the same address in different spellings.
    const shared = () => this.#spell((0x64_ff9bn << 96n) + 0xc000_0200n + BigInt(prng.integer(1, 9)), 'IPv6');
    const outside = () => (prng.chance(0.5) ? shared() : this.#address(this.#family()));
    const service: Service = {
      metadata: { namespace: 'generated', name },
      spec: {
        ...{ type: 'LoadBalancer', clusterIP: clusterIPs[0], clusterIPs, externalIPs: this.#list(outside, 8) },
        ports: ports.map((port, at) => (at === 0 && index < 2_000 ? { ...port, nodePort: 30_000 + index } : port)),
        loadBalancerSourceRanges: this.#list(() => ` ${this.#block().cidr}`, 200),
        externalTrafficPolicy: prng.pick(['Cluster', 'Local']),
        sessionAffinity: prng.chance(0.1) ? 'ClientIP' : 'None',
      },
      status: { loadBalancer: { ingress: [{ ip: outside() }] } },
    };
    const slices = (['IPv4', 'IPv6'] as const).map((addressType) => ({
      metadata: { namespace: 'generated', name: name + addressType, labels: { 'kubernetes.io/service-name': name } },
      addressType,
      ports,
      endpoints: this.#list(() => ({ addresses: [this.#address(addressType)], nodeName: prng.pick(['n1', 'n2']) }), 6),
    }));
    return { service, slices };
  }

  /** Returns a list that usually has up to 2 items, and sometimes up to `long`. */
  #list<T>(make: () => T, long: number): T[] {
    return Array.from({ length: this.#prng.integer(0, this.#prng.chance(0.15) ? long : 2) }, make);
  }

  #family(): IpFamily {
    return this.#prng.pick(['IPv4', 'IPv6']);
  }

  #policyPort(): NetworkPolicyPort {
    const prng = this.#prng;
    const [protocol, port] = [prng.pick(protocols), prng.integer(1, 65_535)];
    if (prng.chance(0.05)) return prng.chance(0.5) ? { protocol } : { protocol, port: prng.pick(['http', 'dns']) };
    return prng.chance(0.5) ? { protocol, port } : { protocol, port, endPort: prng.integer(port, 65_535) };
  }

  /** Returns a random ipBlock. Host bits are sometimes set, because stored objects can have them. */
  #block(): IPBlock {
    const prng = this.#prng;
    const family = this.#family();
    const width = widthOf(family);
    const range = (value: bigint, bits: number) => {
      const shift = BigInt(prng.chance(0.1) ? 0 : width - bits);
      return `${this.#spell((value >> shift) << shift, family)}/${bits}`;
    };
    const [base, bits] = [this.#value(family), prng.chance(0.2) ? 0 : prng.integer(1, width)];
    const hosts = (1n << BigInt(width - bits)) - 1n;
    const inner = () => range((base & ~hosts) | (this.#value(family) & hosts), prng.integer(bits + 1, width));
    return { cidr: range(base, bits), except: bits < width ? this.#list(inner, 150) : [] };
  }

  #address(family: IpFamily): string {
    return this.#spell(this.#value(family), family);
  }

  /**
   * Returns a random address. 16-bit groups of all zeros or all ones are frequent, to produce `::` and the ends of the
   * address space.
   */
  #value(family: IpFamily): bigint {
    let value = 0n;
    for (let bits = 0; bits < widthOf(family); bits += 16)
      value = (value << 16n) | BigInt(this.#prng.pick([0, 0, 0xffff, this.#prng.integer(0, 0xffff)]));
    return value;
  }

  #spell(value: bigint, family: IpFamily): string {
    const canonical = bigintToAddress(value, family);
    if (family === 'IPv4') return canonical;
    const groups = value.toString(16).padStart(32, '0').match(/.{4}/g)!;
    const dotted = bigintToAddress(value & 0xffff_ffffn, 'IPv4');
    const head = groups.slice(0, 6).join(':');
    const shortHead = head.replace(/(^|:)(0000(:|$))+/, '::').replace(/(?<!:)$/, ':');
    return this.#prng.pick([
      canonical,
      canonical.toUpperCase(),
      groups.join(':'),
      `${head}:${dotted}`,
      shortHead + dotted,
    ]);
  }
}
