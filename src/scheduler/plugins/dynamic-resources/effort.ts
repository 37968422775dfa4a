/**
 * How much one attempt to place a pod may search. Claims can ask for what takes years to rule out, and the scheduler
 * shares its thread with the API: so work is counted, and no clock is asked.
 */

/** Why nothing can be allocated on a node, in words for the pod's condition. */
export class AllocationError extends Error {}

/** What kube-scheduler says when its `filterTimeout` is over. */
const exhausted = 'timed out trying to allocate devices';

/** Units of cost for selectors whose answers are not known yet. 40,000 devices and a usual selector take a tenth. */
const maxSelectorCost = 5_000_000;
/** So many nodes get the whole limit. Each further one gets what a search without much backtracking needs. */
const fullSearches = 10;
const leastDeadEnds = 100;

/** For `filterTimeout` as kube-scheduler has it: each of its milliseconds is one dead end on a node. */
export const defaultDeadEnds = 10_000;
export const maxDeadEnds = 100_000;

export class Effort {
  readonly #perNode: number;
  #left: number;
  #leftOnNode = 0;
  #selectorCost = 0;

  constructor(deadEndsPerNode = defaultDeadEnds) {
    this.#perNode = deadEndsPerNode;
    this.#left = deadEndsPerNode * fullSearches;
  }

  nextNode(): void {
    this.#leftOnNode = Math.min(this.#perNode, Math.max(leastDeadEnds, this.#left));
  }

  /** A choice had to be taken back. @throws AllocationError */
  deadEnd(): void {
    this.#left--;
    if (this.#leftOnNode-- <= 0) throw new AllocationError(exhausted);
  }

  /** @throws AllocationError */
  beforeEvaluation(): void {
    if (this.#selectorCost > maxSelectorCost) throw new AllocationError(exhausted);
  }

  evaluated(cost: number): void {
    this.#selectorCost += cost;
  }
}
