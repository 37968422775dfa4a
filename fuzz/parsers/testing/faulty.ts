/** A faulty parser for testing `supervise.ts`. The query string of the module's URL selects the fault. */
import type { Target } from '../types.ts';

const fault = new URL(import.meta.url).search.slice(1);
const kept: unknown[] = [];

export const target: Target = () => {
  if (fault === 'crash') throw new TypeError('a bug');
  if (fault === 'hang') return new Promise(() => undefined);
  if (fault === 'growth') kept.push(Buffer.alloc(2 ** 20));
  while (fault === 'memory') kept.push(new Array(1_000).fill(0));
  return 'accepted';
};
