/**
 * Allocates host user and group IDs to pods with a user namespace (`spec.hostUsers: false`). Each pod gets an exclusive
 * range of {@link IDS_PER_POD} IDs. The range is recorded in a sandbox annotation, so there is no state file: a range
 * is free if no sandbox has it.
 */
import { IDS_PER_POD, type Runtime, type Sandbox } from '../runtime/runtime.ts';

/**
 * The sandbox annotation with the first ID of the range. Only the agent sets it; a pod annotation of this name is
 * dropped.
 */
export const firstHostIdKey = 'dev.trimast.sandbox.firstHostId';

/** Returns the first host ID of the sandbox's range; undefined if it uses the host's user namespace. */
export function firstHostIdOf({ annotations }: Pick<Sandbox, 'annotations'>): number | undefined {
  const value = annotations?.[firstHostIdKey];
  return value === undefined ? undefined : Number(value);
}

export class UserIds {
  readonly #runtime: Pick<Runtime, 'list'>;
  /** The ranges of sandboxes that are being created. */
  readonly #inUse = new Set<number>();
  #choosing: Promise<unknown> = Promise.resolve();

  constructor(runtime: Pick<Runtime, 'list'>) {
    this.#runtime = runtime;
  }

  /**
   * Calls `make` to create a sandbox with a free range. Once it returns, the runtime's listing shows the range as
   * taken.
   */
  async give<T>(make: (firstHostId: number) => Promise<T>): Promise<T> {
    // Ranges are chosen one at a time. Otherwise a concurrent choice could miss a range that is neither listed nor in
    // `#inUse`.
    const choice = this.#choosing.then(() => this.#choose());
    this.#choosing = choice.catch(() => undefined);
    const first = await choice;
    try {
      return await make(first);
    } finally {
      this.#inUse.delete(first);
    }
  }

  async #choose(): Promise<number> {
    const taken = new Set<number | undefined>(this.#inUse);
    for (const sandbox of (await this.#runtime.list()).sandboxes) taken.add(firstHostIdOf(sandbox));
    // The first range belongs to the host's own users.
    let first = IDS_PER_POD;
    while (taken.has(first)) first += IDS_PER_POD;
    this.#inUse.add(first);
    return first;
  }
}
