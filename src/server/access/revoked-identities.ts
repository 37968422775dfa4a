/** The active revocations, for the ports that cannot read the store: the agents' ports and the Raft port. */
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

  /** Returns the same array instance until the revocations change. */
  current(): readonly RevokedIdentity[] {
    return this.#current;
  }

  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Must be called when the revocations or the masters change. */
  refresh(): void {
    const next = this.#revocations.list().flatMap(({ name, cutoffMs }) => {
      if (!name.startsWith(identities.masterUserPrefix)) return [{ name, cutoffMs }];
      // A master is refused based on its membership, not on the age of its certificate.
      const isRemoved = this.#revocations.problem({ holder: name, issuedMs: 0 }) !== undefined;
      return isRemoved ? [{ name, cutoffMs: Number.MAX_SAFE_INTEGER }] : [];
    });
    if (JSON.stringify(next) === JSON.stringify(this.#current)) return;
    this.#current = next;
    for (const listener of this.#listeners) listener();
  }
}
