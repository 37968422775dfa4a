/** Why a pod fits nowhere, in Kubernetes' form: `0/2 nodes are available: 2 Insufficient cpu.` */
import type { NodeInfo } from '../types.ts';
import { looksAtOneNode, type Plugin, type Refusal } from './plugin.ts';

/** A group of nodes that were refused for the same reasons. */
export interface Refused {
  readonly plugin: Plugin;
  readonly refusal: Refusal;
  readonly nodes: readonly NodeInfo[];
}

export interface Diagnosis {
  readonly nodeCount: number;
  readonly refused: readonly Refused[];
  /** A refusal that applies to all nodes. */
  readonly everywhere?: Omit<Refused, 'nodes'> | undefined;
}

type Gathered = Refused & { readonly nodes: NodeInfo[] };

/**
 * Groups nodes by Refusal object. Plugins usually return the same object for the same reasons, so thousands of nodes
 * form few groups.
 */
export class Refusals {
  readonly #byRefusal = new Map<Refusal, Gathered>();
  #last: Gathered | undefined;

  get all(): readonly Refused[] {
    return [...this.#byRefusal.values()];
  }

  add(node: NodeInfo, plugin: Plugin, refusal: Refusal): void {
    if (this.#last?.refusal !== refusal) {
      this.#last = this.#byRefusal.get(refusal) ?? { plugin, refusal, nodes: [] };
      this.#byRefusal.set(refusal, this.#last);
    }
    this.#last.nodes.push(node);
  }
}

/** Returns the plugins that refused the pod. An event relevant to any of them may make the pod schedulable. */
export function refusingPlugins({ refused, everywhere }: Diagnosis): Set<Plugin> {
  return new Set([...(everywhere ? [everywhere] : []), ...refused].map(({ plugin }) => plugin));
}

/** Whether every node was refused by a node-local filter for a reason that would hold even on an empty node. */
export function needsOtherNodes({ refused, everywhere }: Diagnosis): boolean {
  return !everywhere && refused.every(({ plugin, refusal }) => refusal.isFinal && looksAtOneNode(plugin));
}

export function explainRefusal({ nodeCount, refused, everywhere }: Diagnosis): string {
  if (nodeCount === 0) return 'no nodes available to schedule pods';
  if (everywhere) return `0/${nodeCount} nodes are available: ${everywhere.refusal.reasons.join(', ')}.`;
  const counts: Counts = new Map();
  for (const { refusal, nodes } of refused) {
    for (const reason of refusal.reasons) count(counts, reason, nodes.length);
  }
  return formatReasons(nodeCount, counts);
}

/** The number of nodes for each reason. */
export type Counts = Map<string, number>;

export function count(counts: Counts, reason: string, nodes = 1): void {
  if (nodes > 0) counts.set(reason, (counts.get(reason) ?? 0) + nodes);
}

export function formatReasons(nodeCount: number, counts: Counts): string {
  const parts = [...counts].map(([reason, nodes]) => `${nodes} ${reason}`).sort();
  return `0/${nodeCount} nodes are available: ${parts.join(', ')}.`;
}
