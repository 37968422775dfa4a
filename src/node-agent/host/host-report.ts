/**
 * Decides whether the node's status has the `HostProblem` condition. A node that never had a problem has none. Masters
 * keep a condition that a report omits, so a problem that has ended is reported as False. That includes one that an
 * earlier agent process reported.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import type { Clock } from '../../lib/clock.ts';
import { hostProblemCondition } from './host-condition.ts';
import { problemGraceMs } from './host-keeper.ts';
import type { HostProblem } from './requirement.ts';

/** By this time after its start, the agent has found a problem again if it still exists. */
const lookUpAfterMs = problemGraceMs + 15_000;
const lookUpRetryMs = 30_000;

export interface HostReportOptions {
  readonly clock: Clock;
  /** Reads the node's own Node from a master. */
  readNode(): Promise<Node>;
  /** Called when the status must be built again. */
  onChange(): void;
}

export class HostReport {
  readonly #options: HostReportOptions;
  #lookUpAtMs: number;
  /** Undefined until it is known whether the stored Node has the condition. */
  #isListed: boolean | undefined;

  constructor(options: HostReportOptions) {
    this.#options = options;
    this.#lookUpAtMs = options.clock.monotonicMs() + lookUpAfterMs;
  }

  /** Returns the problems to report, or undefined if the status needs no condition. Call it at every health check. */
  of(problems: readonly HostProblem[]): readonly HostProblem[] | undefined {
    if (problems.length > 0) this.#isListed = true;
    if (this.#isListed === undefined && this.#options.clock.monotonicMs() >= this.#lookUpAtMs) void this.#lookUp();
    return this.#isListed ? problems : undefined;
  }

  async #lookUp(): Promise<void> {
    this.#lookUpAtMs = this.#options.clock.monotonicMs() + lookUpRetryMs;
    // The session logs unreachable masters, and a later health check tries again.
    const node = await this.#options.readNode().catch(() => undefined);
    if (!node) return;
    this.#isListed ??= node.status?.conditions?.some(({ type }) => type === hostProblemCondition) === true;
    if (this.#isListed) this.#options.onChange();
  }
}
