/**
 * The digests to which the mirror resolves image names in place of their registry, for example while it is unavailable.
 * Each entry lasts only for the pulls for which the agent set it.
 */

export class StandIns {
  readonly #digests = new Map<string, { readonly digest: string; pulls: number }>();

  /** `name` is the full reference, with registry and tag or digest. */
  async during<T>(name: string, digest: string, pull: () => Promise<T>): Promise<T> {
    const before = this.#digests.get(name);
    const own = before?.digest === digest ? before : { digest, pulls: 0 };
    own.pulls++;
    this.#digests.set(name, own);
    try {
      return await pull();
    } finally {
      own.pulls--;
      if (own.pulls === 0 && this.#digests.get(name) === own) this.#digests.delete(name);
    }
  }

  /** Whether any pull that is in progress relies on one of these stand-in digests. */
  get isNeeded(): boolean {
    return this.#digests.size > 0;
  }

  digestOf(name: string): string | undefined {
    return this.#digests.get(name)?.digest;
  }
}
