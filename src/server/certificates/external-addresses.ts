/**
 * Stores each master's external address in the replicated state. The address is in that master's certificate, so every
 * master must know it to keep it out of the certificates of nodes.
 */
import type { Store } from '../../store/types.ts';

const prefix = '/registry/trimast/external-addresses/';

export class ExternalAddresses {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Reads this replica. */
  get(master: string): string | undefined {
    const item = this.#store.get(prefix + master);
    return item && (JSON.parse(Buffer.from(item.value).toString('utf8')) as { address: string }).address;
  }

  /**
   * Stores the address, or removes it if it is undefined. `release` runs first with the address that is replaced, which
   * stays reserved if it fails.
   */
  async set(master: string, address: string | undefined, release?: (former: string) => Promise<void>): Promise<void> {
    if (this.get(master) === address) return;
    await this.#store.linearizable();
    const former = this.get(master);
    if (former === address) return;
    if (former !== undefined) await release?.(former);
    const key = prefix + master;
    const value = Buffer.from(JSON.stringify({ address }));
    await this.#store.transact({
      compare: [],
      success: [address === undefined ? { type: 'delete', key } : { type: 'put', key, value }],
    });
  }
}
