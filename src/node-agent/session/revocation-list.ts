/**
 * The revoked identities last received from a master. They are kept on disk, so they also apply after a restart while
 * no master is reachable.
 */
import type { RevokedIdentity } from '../../lib/cluster-protocol/revoked-identity.ts';
import { readKept, writeKept } from '../../lib/fs/state-file.ts';
import type { Logger } from '../../lib/logger.ts';

export class RevocationList {
  readonly #file: string;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #listeners = new Set<() => void>();
  #cutoffsMs: ReadonlyMap<string, number>;
  #isSaved = true;

  constructor(file: string, logger: Pick<Logger, 'warn'>) {
    this.#file = file;
    this.#logger = logger;
    const kept = readKept(file);
    this.#cutoffsMs = mapOf(Array.isArray(kept) ? kept.filter(isEntry) : []);
  }

  isRevoked(name: string, issuedMs: number): boolean {
    return issuedMs <= (this.#cutoffsMs.get(name) ?? Number.NEGATIVE_INFINITY);
  }

  /** Replaces the whole list, because re-adding a master or restoring a backup can remove revocations. */
  learn(entries: readonly RevokedIdentity[]): void {
    const known = this.#cutoffsMs;
    if (entries.length !== known.size || entries.some(({ name, cutoffMs }) => known.get(name) !== cutoffMs)) {
      this.#cutoffsMs = mapOf(entries);
      this.#isSaved = false;
      for (const listener of this.#listeners) listener();
    }
    if (this.#isSaved) return;
    try {
      writeKept(this.#file, entries);
      this.#isSaved = true;
    } catch (error) {
      this.#logger.warn(
        { reason: (error as Error).message },
        'the list of revoked identities could not be saved for the next start',
      );
    }
  }

  /** Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

function mapOf(entries: readonly RevokedIdentity[]): Map<string, number> {
  return new Map(entries.map(({ name, cutoffMs }) => [name, cutoffMs]));
}

function isEntry(value: Partial<RevokedIdentity> | null): value is RevokedIdentity {
  return typeof value?.name === 'string' && typeof value.cutoffMs === 'number';
}
