/**
 * An nftables table as a plain value. Rules and elements use `nft` syntax, so that plans, golden files and `nft list
 * ruleset` output can be compared directly.
 */
import type { ElementParts } from './element-parts.ts';

export type Family = 'ip' | 'ip6' | 'inet' | 'bridge' | 'arp' | 'netdev';

export interface Table {
  readonly family: Family;
  /** Trimast owns the table exclusively, and removes anything else found in it. */
  readonly name: string;
  /** The chains by name. An unchanged chain should be the same object, so that the diff can skip it. */
  readonly chains: ReadonlyMap<string, Chain>;
  /** Sets and maps, by name. */
  readonly sets: ReadonlyMap<string, NftSet>;
}

export interface Chain {
  /** The hook of a base chain. Absent for a regular chain, which is only jumped to. */
  readonly hook?: Hook;
  /** The rules without the `add rule …` prefix, such as `ip saddr 10.0.0.0/8 drop`. */
  readonly rules: readonly string[];
}

export interface Hook {
  readonly type: 'filter' | 'nat' | 'route';
  readonly hook: 'prerouting' | 'input' | 'forward' | 'output' | 'postrouting' | 'ingress' | 'egress';
  readonly priority: number;
  /** Default accept. */
  readonly policy?: 'accept' | 'drop';
}

export interface NftSet {
  readonly kind: 'set' | 'map';
  /** The `type …` or `typeof …` clause of the declaration, such as `type ipv4_addr . inet_service : verdict`. */
  readonly type: string;
  readonly flags?: readonly ('interval' | 'timeout' | 'dynamic' | 'constant')[];
  /** The lifetime of elements that packets add. Every `dynamic` set has one. */
  readonly timeoutSeconds?: number;
  /** The maximum number of elements that packets may add. */
  readonly size?: number;
  /**
   * Maps keys to values, which are '' in a set. The elements of a `dynamic` set come from packets and are never
   * modified here.
   */
  readonly elements: ReadonlyMap<string, string>;
  /**
   * Further elements, by owner. The diff skips a part that is the same object as before. A key may be in only one part.
   */
  readonly parts?: ElementParts;
}

/** The chains and sets of a table in the kernel, as needed to replace it. */
export interface PresentTable {
  readonly chains: ReadonlyMap<string, Hook | undefined>;
  readonly sets: ReadonlyMap<string, PresentSet>;
}

export interface PresentSet {
  readonly kind: 'set' | 'map';
  /** The type of the key, such as `ipv4_addr . inet_service`. */
  readonly keyType: string;
  readonly timeoutSeconds: number | undefined;
}
