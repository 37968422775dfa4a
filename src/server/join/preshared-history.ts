/**
 * Remembers each pre-shared token from its first registration until after its expiry, so that it becomes valid at most
 * once. The entries have their own prefix, which masters of 0.2.0 do not read: those never accept a pending or revoked
 * token, and their revocation of a valid one is final too.
 */
import { ApiError } from '../../api/status.ts';
import { type Operation, prefixEnd, type Store, type Transaction } from '../../store/types.ts';
import type { JoinRole } from './join-token.ts';

const prefix = '/registry/trimast/preshared-tokens/';
const maxEntries = 200;
/** How long an entry outlives its token. This far exceeds the differences between the masters' clocks. */
const keptMs = 7 * 24 * 60 * 60_000;

export interface HistoryEntry {
  readonly id: string;
  readonly role: JoinRole;
  readonly secretHash: string;
  readonly endsMs: number;
  /** True while the token has been neither valid nor revoked. */
  readonly isPending: boolean;
}

export class PresharedHistory {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  get(id: string): HistoryEntry | undefined {
    const item = this.#store.get(prefix + id);
    return item && parse(item.value);
  }

  /**
   * Returns a transaction that stores the entry unless it has changed meanwhile, and deletes outdated entries.
   * @throws ApiError TooManyRequests, because deleting a current entry would let a revoked token return
   */
  record(entry: HistoryEntry, nowMs: number): Transaction {
    const key = prefix + entry.id;
    const { items } = this.#store.range({ key: prefix, end: prefixEnd(prefix) });
    const others = items.map(({ value }) => parse(value)).filter(({ id }) => id !== entry.id);
    const outdated = others.filter(({ endsMs }) => endsMs + keptMs < nowMs);
    const known = this.#store.get(key);
    if (!known && others.length - outdated.length >= maxEntries)
      throw new ApiError(
        'TooManyRequests',
        `the limit of ${maxEntries} pre-shared tokens is reached, and each counts until a week after its expiry: use "trimast token create"`,
      );
    return {
      compare: [{ key, target: 'modRevision', operator: '=', operand: known?.modRevision ?? 0 }],
      success: [put(entry), ...outdated.map(({ id }) => ({ type: 'delete', key: prefix + id }) as const)],
    };
  }

  /** Returns the operations that keep a pending token from becoming valid, or none if the token is not pending. */
  withdraw(id: string): Operation[] {
    const entry = this.get(id);
    return entry?.isPending ? [put({ ...entry, isPending: false })] : [];
  }
}

function parse(value: Uint8Array): HistoryEntry {
  return JSON.parse(Buffer.from(value).toString('utf8')) as HistoryEntry;
}

function put(entry: HistoryEntry): Operation {
  return { type: 'put', key: prefix + entry.id, value: Buffer.from(JSON.stringify(entry)) };
}
