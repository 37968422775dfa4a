import type { NodeColumns } from '../../cluster/node-table.ts';
import { definePlugin, type Plugin, type Refusal } from '../../framework/plugin.ts';
import type { NodeInfo, PodShape } from '../../types.ts';
import { type DeviceView, providingClass, usesDeviceClass } from '../dynamic-resources/device-view.ts';
import { resourceUse } from './resource-use.ts';
import { type ScoringStrategy, strategyScore } from './strategies.ts';

/**
 * Keeps the requests of a node's pods within its allocatable resources. Scores by `scoringStrategy`, by default the
 * free fraction of cpu and memory. The filter skips the ignored resources, and leaves those that a DeviceClass provides
 * to DynamicResources.
 */
export function nodeResourcesFit(
  scoringStrategy: ScoringStrategy = { type: 'LeastAllocated' },
  ignoredResources: readonly string[] = [],
  ignoredGroups: readonly string[] = [],
  devices?: DeviceView,
): Plugin {
  const ignored = (name: string, node: NodeInfo) =>
    ignoredResources.includes(name) ||
    ignoredGroups.some((group) => name.startsWith(`${group}/`)) ||
    providingClass(name, node, devices) !== undefined;
  return definePlugin<NodeColumns, NodeColumns>({
    name: 'NodeResourcesFit',
    preFilter: (_pod, cluster) => ({ state: cluster.columns }),
    filter: ({ shape }, node, columns) => shortage(shape, node, columns, ignored),
    localBy: ({ shape: { requests } }) => JSON.stringify([requests.cpu, requests.memory, ...requests.others]),
    preScore: (_pod, _nodes, cluster) => cluster.columns,
    score: strategyScore(scoringStrategy, resourceUse(devices)),
    curedBy: ['node-changed', 'pod-gone', 'devices-changed'],
    mayCure: (event, { shape }) =>
      event.type === 'devices-changed'
        ? event.claim === undefined && devices !== undefined && usesDeviceClass(shape, devices)
        : 'node' in event && !shortage(shape, event.node, event.node.columns, ignored),
  });
}

/** Bit flags for the resources that are insufficient. */
const pods = 1;
const cpu = 2;
const memory = 4;
/** Set if the pod would not fit even on the empty node. */
const always = 8;

function shortage(
  { requests }: PodShape,
  node: NodeInfo,
  columns: NodeColumns,
  isIgnored: (resource: string, node: NodeInfo) => boolean,
): Refusal | undefined {
  const { slot } = node;
  let short = columns.podRoom[slot]! < 1 ? pods : 0;
  // A pod that does not request a resource fits even if the node is overcommitted on it.
  if (requests.cpu > 0) {
    const capacity = columns.cpuCapacity[slot]!;
    if (requests.cpu > capacity - columns.cpuRequested[slot]!) short |= requests.cpu > capacity ? cpu | always : cpu;
  }
  if (requests.memory > 0) {
    const capacity = columns.memoryCapacity[slot]!;
    if (requests.memory > capacity - columns.memoryRequested[slot]!) {
      short |= requests.memory > capacity ? memory | always : memory;
    }
  }
  if (requests.others.size === 0) return short === 0 ? undefined : plainRefusal(short);
  const names: string[] = [];
  for (const [name, amount] of requests.others) {
    if (isIgnored(name, node)) continue;
    const capacity = node.allocatable.others.get(name) ?? 0;
    if (amount <= capacity - (node.requested.others.get(name) ?? 0)) continue;
    names.push(name);
    if (amount > capacity) short |= always;
  }
  return short === 0 && names.length === 0 ? undefined : refusalOf(short, names);
}

const plain: Refusal[] = [];

/**
 * Returns the cached refusal for these flags. The cache is an array instead of a map, because this runs for every node
 * of a full cluster.
 */
function plainRefusal(short: number): Refusal {
  plain[short] ??= refusalOf(short, []);
  return plain[short];
}

const known = new Map<string | number, Refusal>();
/** Resource names come from users, so the cache is cleared when it reaches this size. */
const maxKnown = 1_000;

/**
 * Returns the refusal for these reasons. It is cached, so that nodes with the same shortage usually share one object.
 */
function refusalOf(short: number, names: readonly string[]): Refusal {
  const key = names.length === 0 ? short : `${short} ${names.join(' ')}`;
  let refusal = known.get(key);
  if (!refusal) {
    const reasons = names.map((name) => `Insufficient ${name}`);
    if (short & memory) reasons.unshift('Insufficient memory');
    if (short & cpu) reasons.unshift('Insufficient cpu');
    if (short & pods) reasons.unshift('Too many pods');
    refusal = { reasons, isFinal: (short & always) !== 0 };
    if (known.size >= maxKnown) known.clear();
    known.set(key, refusal);
  }
  return refusal;
}
