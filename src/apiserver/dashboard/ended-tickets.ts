/**
 * Records the tickets (sign-in codes and sessions) that were invalidated before their expiry, by use or by signing out.
 * The records are replicated to every master. Each is a key without a value, `…/EXPIRY/ID`, and is deleted by the first
 * `add` after the ticket expires.
 */
import type { ObjectStore } from '../../store/types.ts';

/** API clients cannot write under this prefix. */
const prefix = '/registry/trimast/ended-tickets/';

export interface Ticket {
  readonly id: string;
  readonly endsMs: number;
}

export class EndedTickets {
  readonly #store: Pick<ObjectStore, 'get' | 'transact'>;

  constructor(store: Pick<ObjectStore, 'get' | 'transact'>) {
    this.#store = store;
  }

  /** Whether the ticket has been invalidated, as far as this replica knows. */
  has(ticket: Ticket): boolean {
    return this.#store.get(keyOf(ticket)) !== undefined;
  }

  /**
   * Invalidates the ticket. Returns false if it was already invalidated. Exactly one of several concurrent callers gets
   * true.
   */
  async add(ticket: Ticket, nowMs: number): Promise<boolean> {
    const key = keyOf(ticket);
    const { succeeded } = await this.#store.transact({
      compare: [{ key, target: 'version', operator: '=', operand: 0 }],
      success: [
        { type: 'delete', key: prefix, end: timeKey(nowMs) },
        { type: 'put', key, value: new Uint8Array() },
      ],
    });
    return succeeded;
  }
}

const timeKey = (ms: number) => prefix + String(ms).padStart(15, '0');
const keyOf = ({ id, endsMs }: Ticket) => `${timeKey(endsMs)}/${id}`;
