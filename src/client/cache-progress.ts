/** Lets readers wait until an informer's cache has every change up to a revision. */
import type { Clock } from '../lib/clock.ts';

/** The pause before another bookmark is requested, if the last list or bookmark did not reach a waiter's revision. */
const bookmarkRetryMs = 2;

/**
 * The result of a wait for a revision:
 * - `reached`: the cache has every change up to the revision.
 * - `unverified`: the cache is synced, but its server sends no bookmarks on demand.
 * - `failing`: the last list or watch failed, or the informer has ended.
 */
export type CacheState = 'reached' | 'unverified' | 'failing';

export class CacheProgress {
  readonly #clock: Clock;
  readonly #hasBookmarksOnDemand: boolean;
  /**
   * The revision of the last list or bookmark. An event does not count, because more events of its revision may follow.
   */
  #revision: number | undefined;
  #isFailing = false;
  #sendBookmark: (() => void) | undefined;
  #isRequested = false;
  /** The pending calls of {@link reach}. */
  #waiters: { readonly revision: number; readonly resolve: (state: CacheState) => void }[] = [];

  constructor(clock: Clock, hasBookmarksOnDemand: boolean) {
    this.#clock = clock;
    this.#hasBookmarksOnDemand = hasBookmarksOnDemand;
  }

  reach(revision: number): Promise<CacheState> {
    const state = this.#stateAt(revision);
    if (state) return Promise.resolve(state);
    return new Promise((resolve) => {
      this.#waiters.push({ revision, resolve });
      this.#request();
    });
  }

  /** Records that a list or a bookmark has confirmed this revision, and resolves the waiters that it satisfies. */
  confirmed(revision: number): void {
    this.#revision = revision;
    this.#isFailing = false;
    this.#isRequested = false;
    this.#settle();
    if (this.#waiters.length > 0) this.#clock.setTimer(bookmarkRetryMs, () => this.#request());
  }

  /**
   * Called when a watch starts, and again with `sendBookmark` once it is open, if the server offers bookmarks on
   * demand.
   */
  watching(sendBookmark?: () => void): void {
    this.#isFailing = false;
    this.#sendBookmark = sendBookmark;
    this.#isRequested = false;
    this.#request();
  }

  failed(): void {
    this.#isFailing = true;
    this.#sendBookmark = undefined;
    this.#settle();
  }

  #stateAt(revision: number): CacheState | undefined {
    if (this.#hasBookmarksOnDemand && this.#revision !== undefined && this.#revision >= revision) return 'reached';
    if (this.#isFailing) return 'failing';
    return this.#revision === undefined || this.#hasBookmarksOnDemand ? undefined : 'unverified';
  }

  #settle(): void {
    this.#waiters = this.#waiters.filter(({ revision, resolve }) => {
      const state = this.#stateAt(revision);
      if (state) resolve(state);
      return !state;
    });
  }

  #request(): void {
    if (this.#isRequested || this.#waiters.length === 0 || !this.#sendBookmark) return;
    this.#isRequested = true;
    this.#sendBookmark();
  }
}
