/** The revocations in force, for the ports that cannot read the store: those of agents, and Raft's. */
import type { Revocations } from '../../apiserver/authentication/revocations.ts';
import { identities } from '../../apiserver/types.ts';
import type { RevokedIdentity } from '../../lib/cluster-protocol/revoked-identity.ts';

export class RevokedIdentities {
  readonly #revocations: Pick<Revocations, 'list' | 'problem'>;
  readonly #listeners = new Set<() => void>();
  #current: readonly RevokedIdentity[] = [];

  constructor(revocations: Pick<Revocations, 'list' | 'problem'>) {
    this.#revocations = revocations;
  }

  /** The same array until something changes. */
  current(): readonly RevokedIdentity[] {
    return this.#current;
  }

  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** To be called when revocations or the masters have changed. */
  refresh(): void {
    const next = this.#revocations.list().flatMap(({ name, cutoffMs }) => {
      if (!name.startsWith(identities.masterUserPrefix)) return [{ name, cutoffMs }];
      // For a master, membership decides and not the age of its certificate.
      const isRemoved = this.#revocations.problem({ holder: name, issuedMs: 0 }) !== undefined;
      return isRemoved ? [{ name, cutoffMs: Number.MAX_SAFE_INTEGER }] : [];
    });
    if (JSON.stringify(next) === JSON.stringify(this.#current)) return;
    this.#current = next;
    for (const listener of this.#listeners) listener();
  }
}
