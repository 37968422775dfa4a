/**
 * Limits the search of one scheduling attempt. Some claims would take years to rule out, and the scheduler shares its
 * thread with the API. The limit counts work, not time.
 */

/** An error that says why allocation failed on a node. Its message appears in the pod's condition. */
export class AllocationError extends Error {}

/** kube-scheduler's message when its `filterTimeout` expires. */
const exhausted = 'timed out trying to allocate devices';

/** The cost budget for uncached selector evaluations. A typical selector on 40,000 devices uses a tenth of it. */
const maxSelectorCost = 5_000_000;
/**
 * The budget of dead ends for all nodes together, as a multiple of the per-node limit. After it is spent, each node
 * gets only `leastDeadEnds`.
 */
const fullSearches = 10;
const leastDeadEnds = 100;

/**
 * The default number of dead ends (backtracking steps) allowed per node. Each millisecond of `filterTimeout` allows
 * one, and kube-scheduler's default is 10 s.
 */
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

  /**
   * Counts one backtracking step.
   *
   * @throws AllocationError if the node's limit is exceeded
   */
  deadEnd(): void {
    this.#left--;
    if (this.#leftOnNode-- <= 0) throw new AllocationError(exhausted);
  }

  /**
   * Checks the budget before a selector is evaluated.
   *
   * @throws AllocationError if it is spent
   */
  beforeEvaluation(): void {
    if (this.#selectorCost > maxSelectorCost) throw new AllocationError(exhausted);
  }

  evaluated(cost: number): void {
    this.#selectorCost += cost;
  }
}
