/** Decides when the agent corrects the status that the masters have stored for its node. */
import type { Node, NodeStatus } from '../../api/generated/types/core-v1.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';

/** The minimum time between corrections. Two agents with one name would otherwise correct each other nonstop. */
const INTERVAL_MS = 5_000;
/** The agent warns after this many corrections of its readiness with no pause of `CALM_MS` between them. */
const WARN_AFTER = 10;
const CALM_MS = 30_000;

export class StatusCorrections {
  readonly #clock: Clock;
  readonly #logger: Logger;
  #uid: string | undefined;
  #isReplaced = false;
  #isContradicted = false;
  /** Volumes do not count toward the warning, because a busy node often sees its own earlier report. */
  #isReadinessWrong = false;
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
    this.#isReadinessWrong = contradictsReadiness(node?.status, reported);
  }

  /** The time until a correction that is held back is due, or Infinity if there is none. */
  get dueInMs(): number {
    return this.#isContradicted
      ? Math.max(0, this.#lastMs + INTERVAL_MS - this.#clock.monotonicMs())
      : Number.POSITIVE_INFINITY;
  }

  /** Returns whether a correction is due, and if so counts it as sent. */
  take(): boolean {
    if (!this.#isReplaced && this.dueInMs > 0) return false;
    const nowMs = this.#clock.monotonicMs();
    this.#streak = this.#isReadinessWrong && nowMs - this.#lastMs < CALM_MS ? this.#streak + 1 : 1;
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
  return (
    String(stored?.volumesInUse ?? []) !== String(reported.volumesInUse ?? []) || contradictsReadiness(stored, reported)
  );
}

function contradictsReadiness(stored: NodeStatus | undefined, reported: NodeStatus): boolean {
  const ready = readiness(stored);
  return (ready === 'True' || ready === 'False') && ready !== readiness(reported);
}

function readiness(status: NodeStatus | undefined): string | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status;
}
