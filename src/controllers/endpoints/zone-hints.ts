/**
 * Assigns a zone to each ready endpoint of a Service with `service.kubernetes.io/topology-mode: Auto` (KEP-2433). Zones
 * get endpoints in proportion to their CPUs, local endpoints first. If no balanced assignment exists, there are no
 * hints and traffic goes to all endpoints. Pure.
 */
import type { Node, Service } from '../../api/generated/types/core-v1.ts';
import type { Endpoint } from '../../api/generated/types/discovery-v1.ts';
import { milliValue, parseQuantity } from '../../api/meta/quantity.ts';

const zoneLabel = 'topology.kubernetes.io/zone';
const modeAnnotations = ['service.kubernetes.io/topology-mode', 'service.kubernetes.io/topology-aware-hints'];
const controlPlaneLabels = ['node-role.kubernetes.io/control-plane', 'node-role.kubernetes.io/master'];
/** The fraction by which an endpoint's traffic may exceed the average. */
const maxOverload = 0.2;

export function wantsZoneHints({ metadata }: Service): boolean {
  return modeAnnotations.some((name) => metadata?.annotations?.[name]?.toLowerCase() === 'auto');
}

export function zoneOf(node: Node | undefined): string | undefined {
  return node?.metadata?.labels?.[zoneLabel];
}

/** Returns the node's zone and allocatable millicores, or undefined for an unready or control plane node. */
export function capacityOf(node: Node): { readonly zone: string | undefined; readonly cpus: number } | undefined {
  const { labels = {} } = node.metadata ?? {};
  const isReady = node.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
  if (!isReady || controlPlaneLabels.some((label) => label in labels)) return undefined;
  return { zone: zoneOf(node), cpus: milliValue(parseQuantity(String(node.status?.allocatable?.cpu ?? '0'))) };
}

/**
 * Returns each zone's share of the CPUs of ready nodes outside the control plane. Returns undefined if one of these
 * nodes lacks a zone or CPUs, or if they are in fewer than two zones.
 */
export function zoneShares(nodes: Iterable<Node>): ReadonlyMap<string, number> | undefined {
  const cpus = new Map<string, number>();
  let total = 0;
  for (const node of nodes) {
    const capacity = capacityOf(node);
    if (!capacity) continue;
    if (capacity.zone === undefined || !(capacity.cpus > 0)) return undefined;
    cpus.set(capacity.zone, (cpus.get(capacity.zone) ?? 0) + capacity.cpus);
    total += capacity.cpus;
  }
  if (cpus.size < 2) return undefined;
  return new Map([...cpus].sort(([a], [b]) => (a < b ? -1 : 1)).map(([zone, own]) => [zone, own / total]));
}

/**
 * Returns the endpoints with a zone hint on each ready one. Removes all hints if `shares` is undefined or lacks a ready
 * endpoint's zone, or if no balanced assignment exists.
 */
export function withZoneHints(
  endpoints: readonly Endpoint[],
  shares: ReadonlyMap<string, number> | undefined,
): Endpoint[] {
  const ready = endpoints.filter(({ conditions }) => conditions?.ready !== false);
  const zones = shares && allot(ready, shares);
  return endpoints.map((endpoint) => {
    const { hints: _, ...rest } = endpoint;
    const zone = zones?.get(endpoint);
    return zone === undefined ? rest : { ...rest, hints: { forZones: [{ name: zone }] } };
  });
}

function allot(ready: readonly Endpoint[], shares: ReadonlyMap<string, number>): Map<Endpoint, string> | undefined {
  if (ready.length < shares.size || ready.some(({ zone }) => zone === undefined || !shares.has(zone))) return undefined;
  const least = new Map(
    [...shares].map(([zone, share]) => [zone, Math.max(1, Math.ceil((share * ready.length) / (1 + maxOverload)))]),
  );
  const spare = ready.length - [...least.values()].reduce((sum, count) => sum + count, 0);
  if (spare < 0) return undefined;
  const counts = new Map<string, number>();
  const allotted = new Map<Endpoint, string>();
  const surplus: Endpoint[] = [];
  for (const endpoint of ready) {
    const zone = endpoint.zone!;
    const count = counts.get(zone) ?? 0;
    if (count >= least.get(zone)! + spare) surplus.push(endpoint);
    else {
      counts.set(zone, count + 1);
      allotted.set(endpoint, zone);
    }
  }
  // A zone below its minimum first takes the surplus endpoints, then endpoints of zones above their minimum.
  for (const [zone, needed] of least)
    while ((counts.get(zone) ?? 0) < needed) {
      const given = surplus.pop() ?? spareOf(allotted, counts, least);
      if (!given) return undefined;
      allotted.set(given, zone);
      counts.set(zone, (counts.get(zone) ?? 0) + 1);
    }
  return allotted;
}

/** Takes an endpoint from the zone that is furthest above its minimum. */
function spareOf(
  allotted: Map<Endpoint, string>,
  counts: Map<string, number>,
  least: ReadonlyMap<string, number>,
): Endpoint | undefined {
  const beyond = (zone: string) => (counts.get(zone) ?? 0) - least.get(zone)!;
  const [richest] = [...least.keys()].sort((a, b) => beyond(b) - beyond(a));
  if (richest === undefined || beyond(richest) <= 0) return undefined;
  counts.set(richest, counts.get(richest)! - 1);
  return [...allotted].findLast(([, zone]) => zone === richest)?.[0];
}
