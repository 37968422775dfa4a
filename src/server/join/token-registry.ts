/**
 * Stores join tokens in the replicated state, under a prefix that API clients cannot write, so any master can check
 * them. Only hashes are stored, so a backup contains no token secrets.
 */
import { ApiError } from '../../api/status.ts';
import type { Clock } from '../../lib/clock.ts';
import { prefixEnd, type Store, type Transaction } from '../../store/types.ts';
import {
  createJoinToken,
  formatJoinToken,
  isSecretOf,
  type JoinRole,
  joinRoles,
  parseJoinToken,
  secretHash,
} from './join-token.ts';
import { PresharedHistory } from './preshared-history.ts';
import type { PresharedOrder } from './types.ts';

const prefix = '/registry/trimast/join-tokens/';
/** The limit of stored tokens. Expired ones are deleted to make room. */
const maxTokens = 100;
/**
 * How long an expired token is kept if there is room, so that the error can say that it has expired. Older ones are
 * deleted when a token is created.
 */
const rememberedMs = 7 * 24 * 60 * 60_000;
export const longestLifeMs = 365 * 24 * 60 * 60_000;

export interface TokenRecord {
  readonly id: string;
  readonly role: JoinRole;
  /** SHA-256, hexadecimal. */
  readonly secretHash: string;
  readonly createdMs: number;
  readonly endsMs: number;
  /** Only for a pre-shared token: see `preshared-token.ts`. */
  readonly proof?: string;
}

export class TokenRegistry {
  readonly #store: Store;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #history: PresharedHistory;

  constructor(store: Store, clock: Pick<Clock, 'nowMs'>) {
    this.#store = store;
    this.#clock = clock;
    this.#history = new PresharedHistory(store);
  }

  /**
   * Creates a token and returns its text, which cannot be retrieved again.
   * @throws ApiError for an invalid lifetime or too many tokens
   */
  async create(role: JoinRole, lifeMs: number, authority: string): Promise<{ token: string; record: TokenRecord }> {
    const token = createJoinToken(role, authority);
    requireLife(lifeMs);
    await this.#store.linearizable();
    const createdMs = this.#clock.nowMs();
    const record = { id: token.id, role, secretHash: secretHash(token.secret), createdMs, endsMs: createdMs + lifeMs };
    await this.#store.transact({ compare: [], success: this.#adding(record) });
    return { token: formatJoinToken(token), record };
  }

  /**
   * Stores a pre-shared token, unless it is stored already. A pending one can be revoked, but is not valid yet.
   * @throws ApiError Gone for a revoked token; also for an invalid order, an ID in use, or too many tokens
   */
  async register(order: PresharedOrder): Promise<TokenRecord> {
    const { id, role, secretHash: hash, endsMs, proof } = order;
    const isPending = Boolean(order.isPending);
    const isDigest = (text: unknown) => typeof text === 'string' && /^[0-9a-f]{64}$/.test(text);
    const isId = typeof id === 'string' && /^[a-z2-7]{8}$/.test(id);
    if (!isId || !joinRoles.includes(role) || !isDigest(hash) || !isDigest(proof) || !Number.isSafeInteger(endsMs))
      throw new ApiError(
        'BadRequest',
        "a pre-shared token needs an ID, a role, an expiry, its secret's hash and a proof",
      );
    await this.#store.linearizable();
    const known = this.#get(id);
    const entry = this.#history.get(id);
    if ([known, entry].some((one) => one && (one.secretHash !== hash || one.role !== role)))
      throw new ApiError('Conflict', `another token has the ID ${id}: generate a new token`);
    if (entry && entry.endsMs !== endsMs)
      throw new ApiError('Gone', `the token ${id} was registered with another expiry: generate a new token`);
    if (known) return known;
    if (entry && !entry.isPending)
      throw new ApiError('Gone', `the token ${id} was revoked or has expired: generate a new token`);
    const createdMs = this.#clock.nowMs();
    requireLife(endsMs - createdMs);
    const record = { id, role, secretHash: hash, proof, createdMs, endsMs };
    const { compare, success } = this.#history.record({ id, role, secretHash: hash, endsMs, isPending }, createdMs);
    const adding = isPending ? [] : this.#adding(record);
    const { succeeded } = await this.#store.transact({ compare, success: [...success, ...adding] });
    if (!succeeded) throw new ApiError('Conflict', `the token ${id} was changed at the same time: try again`);
    return record;
  }

  /** Returns the proof of a pre-shared token. It reads only this replica, because the caller is anonymous. */
  proofOf(id: string): string | undefined {
    return this.#get(id)?.proof;
  }

  /** Returns the operations that make a token valid. @throws ApiError TooManyRequests */
  #adding(record: TokenRecord): Transaction['success'] {
    const nowMs = record.createdMs;
    const all = this.#all().sort((a, b) => a.endsMs - b.endsMs);
    if (all.filter(({ endsMs }) => endsMs > nowMs).length >= maxTokens)
      throw new ApiError(
        'TooManyRequests',
        `the limit of ${maxTokens} tokens is reached: revoke some with "trimast token revoke"`,
      );
    // Fewer than `maxTokens` are valid and they are sorted last, so the surplus contains only expired tokens.
    const surplus = all.length + 1 - maxTokens;
    const forgotten = all.filter(({ endsMs }, index) => index < surplus || endsMs + rememberedMs < nowMs);
    return [
      { type: 'put', key: prefix + record.id, value: Buffer.from(JSON.stringify(record)) },
      ...forgotten.map((old) => ({ type: 'delete', key: prefix + old.id }) as const),
    ];
  }

  /** Returns the tokens that have not expired. */
  async list(): Promise<TokenRecord[]> {
    await this.#store.linearizable();
    return this.#all().filter(({ endsMs }) => endsMs > this.#clock.nowMs());
  }

  /** Revokes a valid or pending token. @throws ApiError NotFound */
  async revoke(id: string): Promise<void> {
    await this.#store.linearizable();
    const withdrawal = this.#history.withdraw(id);
    if (!this.#store.get(prefix + id) && withdrawal.length === 0)
      throw new ApiError('NotFound', `there is no token ${id}: see "trimast token list"`);
    await this.#store.transact({ compare: [], success: [{ type: 'delete', key: prefix + id }, ...withdrawal] });
  }

  /**
   * Verifies a token and returns its record.
   * @throws ApiError Unauthorized with the reason and what to do
   */
  async check(text: unknown): Promise<TokenRecord> {
    const token = typeof text === 'string' ? parseJoinToken(text) : undefined;
    if (!token) throw refused('this is not a valid join token');
    await this.#store.linearizable();
    const record = this.#get(token.id);
    if (!record)
      throw refused(
        'this cluster does not know the token: it was revoked, expired long ago, or is mistyped',
        token.role,
      );
    if (!isSecretOf(token.secret, record.secretHash))
      throw refused("the token's secret is wrong, so the token is probably mistyped", token.role);
    if (record.endsMs <= this.#clock.nowMs())
      throw refused(`the token expired at ${new Date(record.endsMs).toISOString()}`, record.role);
    return record;
  }

  #get(id: string): TokenRecord | undefined {
    const item = this.#store.get(prefix + id);
    return item && (JSON.parse(Buffer.from(item.value).toString('utf8')) as TokenRecord);
  }

  #all(): TokenRecord[] {
    const { items } = this.#store.range({ key: prefix, end: prefixEnd(prefix) });
    return items.map(({ value }) => JSON.parse(Buffer.from(value).toString('utf8')) as TokenRecord);
  }
}

function requireLife(lifeMs: number): void {
  if (!(lifeMs > 0 && lifeMs <= longestLifeMs))
    throw new ApiError('BadRequest', "a token's lifetime must be positive and at most a year");
}

function refused(problem: string, role: JoinRole = 'worker'): ApiError {
  return new ApiError(
    'Unauthorized',
    `${problem}; create a new token by running "trimast token create --${role}" on a master`,
  );
}
