/**
 * Revoked identities, stored in the replicated state under a prefix that API clients cannot write. A revocation
 * invalidates every credential issued for a name up to that time, by any CA. Later credentials are valid. Masters are
 * an exception: see `isMaster`. Records are never deleted, because the lifetime of the name's certificates is unknown.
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
  /**
   * Credentials issued up to this time are refused, unless the name is a master's. It can be later than `revokedMs`,
   * for example if an issuer's clock was ahead.
   */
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
   * Whether the named master is a cluster member, or was admitted after `revision`. Masters sign their own
   * certificates, so a master's revocation is decided by membership, not by the issue time. A member can therefore
   * never be locked out.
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

  /**
   * Returns the issue time for a new credential: the current time, but always after the name's last revocation, despite
   * clock skew.
   */
  async nextIssueMs(name: string): Promise<number> {
    const { store, clock } = this.#options;
    await store.linearizable();
    const item = store.get(prefix + name);
    return Math.max(clock.nowMs(), item ? decode(item.value).cutoffMs + 1 : 0);
  }

  /**
   * Revokes all credentials issued for `name` so far. `issuedMs` is the issue time of a known credential, which is
   * revoked too even if another master's clock dated it in the future.
   */
  async revoke(name: string, issuedMs = 0): Promise<void> {
    const { store, clock } = this.#options;
    const cutoffMs = Math.max(await this.nextIssueMs(name), issuedMs);
    const value = Buffer.from(JSON.stringify({ name, revokedMs: clock.nowMs(), cutoffMs } satisfies Revocation));
    await store.transact({ compare: [], success: [{ type: 'put', key: prefix + name, value }] });
  }

  /** Calls the listener after every change, and whenever a change may have been missed. */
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
        // Retries later, for example if the watch's start revision was compacted meanwhile.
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
