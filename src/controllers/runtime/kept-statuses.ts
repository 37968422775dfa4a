/**
 * Remembers statuses that the server stored differently than they were written, as when an older server drops unknown
 * fields. Otherwise such a status would differ, and be rewritten, on every reconcile.
 */
import { isDeepStrictEqual } from 'node:util';

interface Answer {
  readonly asked: unknown;
  readonly kept: unknown;
}

export class KeptStatuses {
  readonly #answers = new Map<string, Answer>();

  /** Records that the server stored `kept` when `asked` was written. */
  written(key: string, asked: unknown, kept: unknown): void {
    if (isDeepStrictEqual(asked, kept)) this.#answers.delete(key);
    else this.#answers.set(key, { asked, kept });
  }

  /** Whether writing `asked` would leave the stored status `present` unchanged. */
  isKept(key: string, asked: unknown, present: unknown): boolean {
    const answer = this.#answers.get(key);
    return (
      isDeepStrictEqual(asked, present) ||
      (answer !== undefined && isDeepStrictEqual(answer.kept, present) && isDeepStrictEqual(answer.asked, asked))
    );
  }

  forget(key: string): void {
    this.#answers.delete(key);
  }
}
