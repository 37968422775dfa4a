/** Decides when the agent corrects the status that the masters have stored for its node. */
import type { Node, NodeStatus } from '../../api/generated/types/core-v1.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';

/** The minimum time between corrections. Two agents with one name would otherwise correct each other nonstop. */
const INTERVAL_MS = 5_000;
/** The agent warns after this many corrections with no pause of `CALM_MS` between them. */
const WARN_AFTER = 10;
const CALM_MS = 30_000;

export class StatusCorrections {
  readonly #clock: Clock;
  readonly #logger: Logger;
  #uid: string | undefined;
  #isReplaced = false;
  #isContradicted = false;
  #lastMs = Number.NEGATIVE_INFINITY;
  #streak = 0;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Call it with each new version of the Node. A Node that was registered again awaits a report in any case. */
  observe(node: Node | undefined, reported: NodeStatus): void {
    const uid = node?.metadata?.uid ?? this.#uid;
    this.#isReplaced ||= this.#uid !== undefined && uid !== this.#uid;
    this.#uid = uid;
    this.#isContradicted = node !== undefined && contradicts(node.status, reported);
  }

  /** Returns whether a correction is due, and if so counts it as sent. */
  take(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (!this.#isReplaced && !(this.#isContradicted && nowMs - this.#lastMs >= INTERVAL_MS)) return false;
    this.#streak = nowMs - this.#lastMs < CALM_MS ? this.#streak + 1 : 1;
    if (this.#streak % WARN_AFTER === 0)
      this.#logger.warn(
        "the node's status keeps being overwritten: check whether another agent has the same node name",
      );
    this.#lastMs = nowMs;
    this.#isReplaced = false;
    this.#isContradicted = false;
    return true;
  }
}

/**
 * Whether the report must be sent again. A late Hello can overwrite the readiness or list a released volume, and a
 * master of release 0.2.0 can erase a volume in use. A node that is marked lost is restored by its master instead.
 */
export function contradicts(stored: NodeStatus | undefined, reported: NodeStatus): boolean {
  if (String(stored?.volumesInUse ?? []) !== String(reported.volumesInUse ?? [])) return true;
  const ready = readiness(stored);
  return (ready === 'True' || ready === 'False') && ready !== readiness(reported);
}

function readiness(status: NodeStatus | undefined): string | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status;
}
