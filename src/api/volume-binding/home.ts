/** On which node's disk a volume lies, if it lies on one. Pure. */
import type { Node, PersistentVolume } from '../generated/types/core-v1.ts';

export interface Home {
  readonly node: string;
  /** Why nobody reaches the data there now. */
  readonly problem?: 'gone' | 'silent';
}

/** Labels that tell nodes apart end so, whoever's they are. */
const namesNode = /(hostname|node|nodename)$/i;

/** Undefined: other nodes reach it, too. */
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
