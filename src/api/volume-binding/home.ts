/** Finds the node whose disk holds a node-local volume. Pure. */
import type { Node, PersistentVolume } from '../generated/types/core-v1.ts';

export interface Home {
  readonly node: string;
  /** Why the data is unreachable: the node was deleted (`gone`) or is not ready (`silent`). */
  readonly problem?: 'gone' | 'silent';
}

/** A heuristic for label keys that identify a single node, whichever driver defines them. */
const namesNode = /(hostname|node|nodename)$/i;

/**
 * Returns the node to which the volume's node affinity ties it. Returns undefined unless the affinity has exactly one
 * term, which requires a single value of a label that matches `namesNode`.
 */
export function homeOf({ spec }: PersistentVolume, nodes: readonly Node[]): Home | undefined {
  const [term, ...others] = spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  const expression = term?.matchExpressions?.find(
    ({ key, operator, values }) => operator === 'In' && values?.length === 1 && namesNode.test(key),
  );
  if (!expression || others.length > 0) return undefined;
  const value = expression.values![0]!;
  const node = nodes.find(({ metadata }) => metadata?.name === value || metadata?.labels?.[expression.key] === value);
  return homeOn(node?.metadata?.name ?? value, nodes);
}

export function homeOn(name: string, nodes: readonly Node[]): Home {
  const node = nodes.find(({ metadata }) => metadata?.name === name);
  if (!node) return { node: name, problem: 'gone' };
  return isAnswering(node) ? { node: name } : { node: name, problem: 'silent' };
}

export function isAnswering({ status }: Node): boolean {
  return status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true;
}
