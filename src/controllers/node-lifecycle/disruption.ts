/**
 * Decides from the number of unhealthy nodes whether pods may be evicted from them. Pure.
 *
 * When most nodes fail together, the cause is usually the network or the control plane, and the remaining nodes could
 * not take the pods anyway. The thresholds are those of Kubernetes' node lifecycle controller.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';

/** A zone is disrupted when at least this many of its nodes, and at least this share of them, are not Ready. */
const minUnhealthyNodes = 3;
const minUnhealthyShare = 0.55;
/**
 * In a disrupted zone of up to this many nodes evictions stop, and in a larger one they slow down. Neither applies if
 * all nodes of the zone are unhealthy: see `paceIn`.
 */
const maxSmallZoneNodes = 50;
const excludeLabel = 'node.kubernetes.io/exclude-disruption';

export type EvictionPace = 'normal' | 'slowed' | 'paused';

interface Counts {
  total: number;
  unhealthy: number;
}

interface Counted {
  /** The node's zone, or undefined for a node that is excluded from the per-zone counts. */
  readonly zone: string | undefined;
  readonly readiness: string | undefined;
}

export function readinessOf({ status }: Node): string | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status;
}

export function zoneOf({ metadata }: Node): string {
  const label = (name: string) =>
    metadata?.labels?.[`topology.kubernetes.io/${name}`] ??
    metadata?.labels?.[`failure-domain.beta.kubernetes.io/${name}`] ??
    '';
  return `${label('region')}/${label('zone')}`;
}

export class Disruption {
  readonly #nodes = new Map<string, Counted>();
  readonly #zones = new Map<string, Counts>();
  #ready = 0;
  /** The number of Ready nodes that are not excluded. */
  #readyInZones = 0;
  #unknown = 0;

  /** Updates the counts for a node. `node` is undefined if it was deleted. */
  update(name: string, node: Node | undefined): void {
    const old = this.#nodes.get(name);
    if (old) this.#count(old, -1);
    if (!node) {
      this.#nodes.delete(name);
      return;
    }
    const isExcluded = node.metadata?.labels?.[excludeLabel] !== undefined;
    const counted = { zone: isExcluded ? undefined : zoneOf(node), readiness: readinessOf(node) };
    this.#nodes.set(name, counted);
    this.#count(counted, 1);
  }

  get isEveryNodeUnknown(): boolean {
    return this.#unknown === this.#nodes.size;
  }

  paceIn(zone: string): EvictionPace {
    if ((this.#zones.size > 0 ? this.#readyInZones : this.#ready) === 0) return 'paused';
    const { total, unhealthy } = this.#zones.get(zone) ?? { total: 0, unhealthy: 0 };
    // Evict at the normal pace if few nodes of the zone are unhealthy, or if all are: with Ready nodes elsewhere, the
    // zone has then really failed.
    if (unhealthy === total || unhealthy < minUnhealthyNodes || unhealthy / total < minUnhealthyShare) return 'normal';
    return total > maxSmallZoneNodes ? 'slowed' : 'paused';
  }

  #count({ zone, readiness }: Counted, step: 1 | -1): void {
    if (readiness === 'True') this.#ready += step;
    if (readiness === 'Unknown') this.#unknown += step;
    if (zone === undefined) return;
    const counts = this.#zones.get(zone) ?? { total: 0, unhealthy: 0 };
    counts.total += step;
    if (readiness === 'True') this.#readyInZones += step;
    else counts.unhealthy += step;
    if (counts.total > 0) this.#zones.set(zone, counts);
    else this.#zones.delete(zone);
  }
}
