/**
 * Tracks this process's unsettled proposals and what can be proven about them.
 *
 * A proposal is either *waiting* (certain never to commit unless sent again) or *sent*: appended by this member as
 * leader, or forwarded, in a term T that the receiver checks. A sent proposal stays open until it is seen committed, or
 * until one of these proves that it never will be:
 *
 * - the receiver refused the attempt;
 * - an entry with a term above T was committed here. Terms ascend in the log, so every entry of T that will ever commit
 *   came before it.
 *
 * Only then is it requeued, so no proposal commits twice. The result is `unknown` only if nothing is proven by the
 * deadline, or if a snapshot skipped the entries that would hold the proof.
 */
import type { Entry, ProposedEntry } from './core/types.ts';
import type { ProposalErrorCode } from './types.ts';

export interface PendingProposal {
  readonly proposed: ProposedEntry;
  /** Measured on the node loop's clock. */
  readonly deadlineMs: number;
}

interface SentProposal extends PendingProposal {
  term: number;
  attempt: number;
}

export type ProposalFailure = { readonly sequence: number; readonly code: ProposalErrorCode; readonly message: string };

export class ProposalTracker {
  readonly #origin: number;
  readonly #fail: (failures: readonly ProposalFailure[]) => void;
  #waiting: PendingProposal[] = [];
  readonly #sent = new Map<number, SentProposal>();
  #committedTerm = 0;

  constructor(origin: number, fail: (failures: readonly ProposalFailure[]) => void) {
    this.#origin = origin;
    this.#fail = fail;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  get sentCount(): number {
    return this.#sent.size;
  }

  add(pending: readonly PendingProposal[]): void {
    for (const one of pending) this.#waiting.push(one);
  }

  /**
   * Takes a batch of waiting proposals, at least one if any wait. A membership change forms its own batch, so that its
   * refusal affects no others. The caller must pass the batch to `sent`, `keep` or `failed`.
   */
  take(maxBytes: number): readonly PendingProposal[] {
    let bytes = 0;
    let count = 0;
    while (count < this.#waiting.length && (count === 0 || bytes < maxBytes)) {
      const { kind, command } = this.#waiting[count]!.proposed;
      if (kind === 'change' && count > 0) break;
      count++;
      bytes += command.length;
      if (kind === 'change') break;
    }
    return this.#waiting.splice(0, count);
  }

  keep(taken: readonly PendingProposal[]): void {
    this.#waiting.unshift(...taken);
  }

  sent(taken: readonly PendingProposal[], term: number, attempt: number): void {
    for (const { proposed, deadlineMs } of taken)
      this.#sent.set(proposed.sequence, { proposed, deadlineMs, term, attempt });
  }

  failed(taken: readonly PendingProposal[], code: ProposalErrorCode, message: string): void {
    this.#fail(taken.map(({ proposed }) => ({ sequence: proposed.sequence, code, message })));
  }

  /** Requeues an attempt that the receiver did not append. Returns the number of requeued proposals. */
  refused(attempt: number): number {
    return this.#release((sent) => sent.attempt === attempt);
  }

  /** Fails an attempt that the receiver refused because it is overloaded. */
  overloaded(attempt: number): void {
    this.#failAttempt(attempt, 'overloaded', 'the leader has too many writes in progress; try again later');
  }

  /** Fails an attempt that the receiver does not allow. A retry would not help. */
  rejected(attempt: number, message: string): void {
    this.#failAttempt(attempt, 'refused', message);
  }

  #failAttempt(attempt: number, code: ProposalErrorCode, message: string): void {
    const shed = [...this.#sent.values()].filter((sent) => sent.attempt === attempt);
    for (const { proposed } of shed) this.#sent.delete(proposed.sequence);
    this.failed(shed, code, message);
  }

  /** Processes committed entries in log order. Returns whether any proposals were proven lost and requeued. */
  committed(entries: readonly Entry[]): boolean {
    let released = 0;
    for (const { origin, sequence, term } of entries) {
      if (origin === this.#origin) this.#sent.delete(sequence);
      if (term <= this.#committedTerm) continue;
      this.#committedTerm = term;
      released += this.#release((sent) => sent.term < term);
    }
    return released > 0;
  }

  /**
   * Called when a snapshot ending in `term` replaces the log. It may contain the proposals sent up to that term, so
   * they fail with `unknown`.
   */
  restored(term: number): void {
    this.#committedTerm = Math.max(this.#committedTerm, term);
    const lost = [...this.#sent.values()].filter((sent) => sent.term <= term);
    for (const { proposed } of lost) this.#sent.delete(proposed.sequence);
    if (lost.length > 0)
      this.failed(
        lost,
        'unknown',
        'this member caught up from a snapshot, so it is unknown whether the write was committed; check the current state before trying again',
      );
  }

  expire(nowMs: number): void {
    const late = this.#waiting.filter((pending) => pending.deadlineMs <= nowMs);
    if (late.length > 0) {
      this.#waiting = this.#waiting.filter((pending) => pending.deadlineMs > nowMs);
      this.failed(late, 'no-leader', 'no leader accepted the write before its deadline');
    }
    const unknown: SentProposal[] = [];
    for (const sent of this.#sent.values()) if (sent.deadlineMs <= nowMs) unknown.push(sent);
    for (const { proposed } of unknown) this.#sent.delete(proposed.sequence);
    if (unknown.length > 0)
      this.failed(
        unknown,
        'unknown',
        'the write was not confirmed before its deadline, but may still take effect; check the current state before trying again',
      );
  }

  #release(which: (sent: SentProposal) => boolean): number {
    const released = [...this.#sent.values()].filter(which);
    for (const { proposed } of released) this.#sent.delete(proposed.sequence);
    this.#waiting.unshift(...released.map(({ proposed, deadlineMs }) => ({ proposed, deadlineMs })));
    return released.length;
  }
}
