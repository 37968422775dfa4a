/**
 * Decides when a master is a copy of a master that runs on another host: after the leader has said so several times in
 * a row, with pauses in between.
 */
import * as grpc from '@grpc/grpc-js';

/**
 * Several verdicts are required, because a single one may date from the moment when the master was moving to this host.
 */
const neededVerdicts = 3;
const betweenMs = 3_000;

/** This master is a copy: the member with its name is running on another host. */
export class CopyError extends Error {
  override readonly name = 'CopyError';
}

export class CopyVerdicts {
  #count = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  /**
   * Records the error of a call to another master.
   * @throws CopyError once enough consecutive verdicts say that this master is a copy
   */
  judge(error: unknown, nowMs = performance.now()): void {
    const { code, details = '' } = error as Partial<grpc.ServiceError>;
    if (code !== grpc.status.ALREADY_EXISTS) {
      // An unavailable or timed-out master gives no verdict, so it does not reset the count.
      if (code !== grpc.status.UNAVAILABLE && code !== grpc.status.DEADLINE_EXCEEDED) this.#count = 0;
      return;
    }
    if (nowMs - this.#lastMs < betweenMs) return;
    this.#lastMs = nowMs;
    if (++this.#count >= neededVerdicts) throw new CopyError(details);
  }
}
