/**
 * Detects that this replica makes no progress while others are ahead, judged by their hash marks. Receiving or reading
 * a snapshot counts as progress. A stalled replica is not ready. If it stays stalled although it hears a leader, the
 * fault may be in this process, which then restarts. The data is always kept, because lagging is no evidence of
 * corruption.
 */
import type { Logger } from '../../lib/logger.ts';
import type { RaftNode, RaftStatus } from '../../raft/types.ts';

export const notReadyAfterMs = 15_000;
export const restartAfterMs = 60_000;
/** @deprecated Keeps the name that {@link restartAfterMs} had in an earlier release working. */
export const rebuildAfterMs = restartAfterMs;

export interface ProgressWatch {
  /** Describes the stall that makes this master unready, or returns undefined if there is none. */
  problem(): string | undefined;
  /** Reports that other masters have applied the log up to `index`. */
  othersAt(index: number): void;
}

export interface ProgressWatchOptions {
  readonly raft: Pick<RaftNode<unknown>, 'status'>;
  readonly logger: Logger;
  /** Called once, if the replica stays stalled although it hears a leader. The process should then restart. */
  readonly onStuck: (reason: string) => void;
  readonly nowMs?: () => number;
}

export function createProgressWatch(options: ProgressWatchOptions): ProgressWatch {
  const { raft, logger, onStuck, nowMs = () => performance.now() } = options;
  /** This replica's position and the time of its last progress. */
  let last = { trace: '', atMs: nowMs() };
  let problem: string | undefined;
  let ended = false;
  let others = 0;
  let leaderlessAtMs = Number.NEGATIVE_INFINITY;

  const judge = (status: RaftStatus): void => {
    if (status.leaderId === undefined) leaderlessAtMs = nowMs();
    const { appliedIndex, snapshotIndex } = status;
    const trace = [appliedIndex, snapshotIndex, status.lastIndex, status.receivedBytes ?? 0].join();
    const restores = snapshotIndex > appliedIndex;
    if (trace !== last.trace || restores || others <= appliedIndex) {
      last = { trace, atMs: nowMs() };
      problem = undefined;
      return;
    }
    const stillMs = nowMs() - last.atMs;
    if (stillMs < notReadyAfterMs) return;
    const reason = `it has stood still at entry ${appliedIndex} for ${Math.round(stillMs / 1000)} s, while others are at ${others}: check its disk, and the Raft port between the masters in both directions`;
    if (problem === undefined) logger.error({ appliedIndex, others }, reason);
    problem = reason;
    if (Math.min(stillMs, nowMs() - leaderlessAtMs) < restartAfterMs || ended) return;
    ended = true;
    onStuck(reason);
  };
  return {
    problem: () => problem,
    othersAt(index) {
      others = Math.max(others, index);
      raft.status().then(
        (status) => judge(status),
        (error: Error) => logger.debug({ reason: error.message }, "could not read this master's Raft progress"),
      );
    },
  };
}
