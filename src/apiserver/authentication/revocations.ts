/**
 * Revoked identities, in the replicated state below a prefix that API clients cannot write. A revocation ends every
 * credential of a name that was issued until then, under any CA; one that is issued later is valid. Records are never
 * deleted, because nobody knows how long the certificates of a name live.
 */
import { ApiError } from '../../api/status.ts';
import type { Clock } from '../../lib/clock.ts';
import { prefixEnd, type Store } from '../../store/types.ts';
import { type Credential, identities } from '../types.ts';

const prefix = '/registry/trimast/revoked/';
const retryMs = 500;

export interface Revocation {
  readonly name: string;
  readonly revokedMs: number;
  /** Credentials issued until then are refused. Later than `revokedMs` if an issuer's clock was ahead. */
  readonly cutoffMs: number;
}

export class RevokedError extends ApiError {
  constructor(message: string) {
    super('Unauthorized', message);
  }
}

export interface RevocationsOptions {
  readonly store: Pick<Store, 'get' | 'range' | 'transact' | 'linearizable' | 'watch'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  /**
   * Whether a master of that name is a member, or was admitted after that revision. Masters sign their own
   * certificates, so for them membership decides and not the time. A member can thus never be locked out.
   */
  readonly isMaster: (name: string, revision: number) => boolean;
}

export class Revocations {
  readonly #options: RevocationsOptions;

  constructor(options: RevocationsOptions) {
    this.#options = options;
  }

  /** Why the credential is revoked, as far as this replica knows; undefined if it is not. */
  problem({ holder, issuedMs }: Credential): string | undefined {
    const item = this.#options.store.get(prefix + holder);
    if (!item) return undefined;
    const { revokedMs, cutoffMs } = decode(item.value);
    const time = new Date(revokedMs).toISOString();
    if (holder.startsWith(identities.masterUserPrefix)) {
      const name = holder.slice(identities.masterUserPrefix.length);
      if (this.#options.isMaster(name, item.modRevision)) return undefined;
      return `master ${name} was removed at ${time} and is not a member: add it with "trimast member add"`;
    }
    if (issuedMs > cutoffMs) return undefined;
    const advice = holder.startsWith(identities.nodeUserPrefix)
      ? 'join the node again, or run "trimast certs enrol" on it'
      : 'ask an administrator for a new kubeconfig';
    return `the credentials of "${holder}" were revoked at ${time}: ${advice}`;
  }

  list(): Revocation[] {
    return this.#options.store.range({ key: prefix, end: prefixEnd(prefix) }).items.map(({ value }) => decode(value));
  }

  /** The issue time for a new credential: now, but after the name's last revocation whatever the clocks say. */
  async nextIssueMs(name: string): Promise<number> {
    const { store, clock } = this.#options;
    await store.linearizable();
    const item = store.get(prefix + name);
    return Math.max(clock.nowMs(), item ? decode(item.value).cutoffMs + 1 : 0);
  }

  /** `issuedMs`: of a credential that is known, which another master's clock may have dated later than now. */
  async revoke(name: string, issuedMs = 0): Promise<void> {
    const { store, clock } = this.#options;
    const cutoffMs = Math.max(await this.nextIssueMs(name), issuedMs);
    const value = Buffer.from(JSON.stringify({ name, revokedMs: clock.nowMs(), cutoffMs } satisfies Revocation));
    await store.transact({ compare: [], success: [{ type: 'put', key: prefix + name, value }] });
  }

  /** Calls back after every change, and whenever one may have been missed. */
  watch(listener: () => void, signal: AbortSignal): void {
    let cancel: () => void = () => undefined;
    const again = () => void setTimeout(begin, retryMs).unref();
    const begin = () => {
      if (signal.aborted) return;
      try {
        const range = { key: prefix, end: prefixEnd(prefix) };
        const watch = this.#options.store.watch(range, { onEvents: () => queueMicrotask(listener), onClose: again });
        cancel = () => watch.cancel();
        listener();
      } catch {
        // Compacted meanwhile: the next one starts later.
        again();
      }
    };
    signal.addEventListener('abort', () => cancel(), { once: true });
    begin();
  }
}

function decode(value: Uint8Array): Revocation {
  return JSON.parse(Buffer.from(value).toString('utf8')) as Revocation;
}
