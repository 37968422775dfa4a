/** Arithmetic on {@link Amounts}. */
import type { Resources } from '../../api/meta/pod-resources.ts';
import type { Amounts } from '../types.ts';

export interface Sum extends Amounts {
  cpu: number;
  memory: number;
  readonly others: Map<string, number>;
}

export const noAmounts: Amounts = { cpu: 0, memory: 0, others: new Map() };

/** Converts resources to amounts. Omits resources other than CPU and memory whose amount is 0. */
export function toAmounts(resources: Resources): Amounts {
  const others = [...resources].filter(([name, amount]) => name !== 'cpu' && name !== 'memory' && amount !== 0);
  return { cpu: resources.get('cpu') ?? 0, memory: resources.get('memory') ?? 0, others: new Map(others) };
}

export function addAmounts(sum: Sum, { cpu, memory, others }: Amounts, sign: 1 | -1): void {
  sum.cpu += sign * cpu;
  sum.memory += sign * memory;
  if (others.size === 0) return;
  for (const [name, amount] of others) sum.others.set(name, (sum.others.get(name) ?? 0) + sign * amount);
}

export function amountOf(amounts: Amounts, name: string): number {
  return name === 'cpu' || name === 'memory' ? amounts[name] : (amounts.others.get(name) ?? 0);
}
