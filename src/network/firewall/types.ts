/** Types for the traffic that pods need through a host firewall, and for a firewall's state. */

export interface PodTraffic {
  /** The pod ranges of all nodes. If empty, no rules are needed and existing ones are removed. */
  readonly ranges: readonly string[];
  /** TCP ports of the node that pods may connect to, besides DNS. */
  readonly ports: readonly number[];
  /** The cluster DNS addresses, which every node serves locally. */
  readonly dns: readonly string[];
}

export const noTraffic: PodTraffic = { ranges: [], ports: [], dns: [] };

export type Hook = 'input' | 'forward' | 'output';

/** A firewall that drops packets by default on at least one hook. */
export interface Firewall {
  readonly kind: 'iptables' | 'ufw' | 'firewalld' | 'nftables';
  /** For messages: `ufw (iptables-nft)`, `nftables table inet filter`. */
  readonly name: string;
  /** Absent if the firewall covers both families. */
  readonly family?: 'ip' | 'ip6';
  /** The hooks on which it drops by default. */
  readonly filters: readonly Hook[];
  /** The hooks in `filters` that lack Trimast's rules for pods. */
  readonly closed: readonly Hook[];
  /**
   * Whether rules that are not Trimast's, such as the administrator's or Docker's, might accept forwarded pod traffic.
   * They are not evaluated.
   */
  readonly hasOwnRules: boolean;
}

/** The agent's response at `/firewall`. */
export interface FirewallStatus {
  readonly firewalls: readonly Firewall[];
  /**
   * The pod ranges that must pass. Empty until the agent knows them, and where another CNI plugin runs the pod network.
   */
  readonly ranges: readonly string[];
  /**
   * The errors of the agent's last attempt to update the firewalls or, in the mode `never`, advice on how to enable
   * updates.
   */
  readonly problem?: string | undefined;
}

export interface FirewallBackend {
  /** Set if `allow` is slow. The call need not be repeated while this value and the traffic stay the same. */
  readonly fingerprint?: string;
  /** Inspects the firewall without changing it. Returns undefined if it drops nothing by default. */
  inspect(): Promise<Firewall | undefined>;
  /**
   * Makes Trimast's rules match `traffic`, and returns whether anything changed. Absent if Trimast does not edit this
   * firewall.
   */
  allow?(traffic: PodTraffic): Promise<boolean>;
}
