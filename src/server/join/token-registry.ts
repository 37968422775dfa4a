/**
 * Stores join tokens in the replicated state, under a prefix that API clients cannot write, so any master can check
 * them. Only hashes are stored, so a backup contains no token secrets.
 */
import { ApiError } from '../../api/status.ts';
import type { Clock } from '../../lib/clock.ts';
import { prefixEnd, type Store } from '../../store/types.ts';
import {
  createJoinToken,
  formatJoinToken,
  isSecretOf,
  type JoinRole,
  parseJoinToken,
  secretHash,
} from './join-token.ts';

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
}

export class TokenRegistry {
  readonly #store: Store;
  readonly #clock: Pick<Clock, 'nowMs'>;

  constructor(store: Store, clock: Pick<Clock, 'nowMs'>) {
    this.#store = store;
    this.#clock = clock;
  }

  /**
   * Creates a token and returns its text, which cannot be retrieved again.
   * @throws ApiError for an invalid lifetime or too many tokens
   */
  async create(role: JoinRole, lifeMs: number, authority: string): Promise<{ token: string; record: TokenRecord }> {
    if (!(lifeMs > 0 && lifeMs <= longestLifeMs))
      throw new ApiError('BadRequest', "a token's lifetime must be positive and at most a year");
    await this.#store.linearizable();
    const nowMs = this.#clock.nowMs();
    const all = this.#all().sort((a, b) => a.endsMs - b.endsMs);
    if (all.filter(({ endsMs }) => endsMs > nowMs).length >= maxTokens)
      throw new ApiError(
        'TooManyRequests',
        `the limit of ${maxTokens} tokens is reached: revoke some with "trimast token revoke"`,
      );
    // Fewer than `maxTokens` are valid and they are sorted last, so the surplus contains only expired tokens.
    const surplus = all.length + 1 - maxTokens;
    const forgotten = all.filter(({ endsMs }, index) => index < surplus || endsMs + rememberedMs < nowMs);
    const token = createJoinToken(role, authority);
    const { id, secret } = token;
    const record = { id, role, secretHash: secretHash(secret), createdMs: nowMs, endsMs: nowMs + lifeMs };
    await this.#store.transact({
      compare: [],
      success: [
        { type: 'put', key: prefix + id, value: Buffer.from(JSON.stringify(record)) },
        ...forgotten.map((old) => ({ type: 'delete', key: prefix + old.id }) as const),
      ],
    });
    return { token: formatJoinToken(token), record };
  }

  /** Returns the tokens that have not expired. */
  async list(): Promise<TokenRecord[]> {
    await this.#store.linearizable();
    return this.#all().filter(({ endsMs }) => endsMs > this.#clock.nowMs());
  }

  /** @throws ApiError NotFound */
  async revoke(id: string): Promise<void> {
    await this.#store.linearizable();
    if (!this.#store.get(prefix + id))
      throw new ApiError('NotFound', `there is no token ${id}: see "trimast token list"`);
    await this.#store.transact({ compare: [], success: [{ type: 'delete', key: prefix + id }] });
  }

  /**
   * Verifies a token and returns its record.
   * @throws ApiError Unauthorized with the reason and what to do
   */
  async check(text: unknown): Promise<TokenRecord> {
    const token = typeof text === 'string' ? parseJoinToken(text) : undefined;
    if (!token) throw refused('this is not a valid join token');
    await this.#store.linearizable();
    const item = this.#store.get(prefix + token.id);
    const record = item && (JSON.parse(Buffer.from(item.value).toString('utf8')) as TokenRecord);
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

  #all(): TokenRecord[] {
    const { items } = this.#store.range({ key: prefix, end: prefixEnd(prefix) });
    return items.map(({ value }) => JSON.parse(Buffer.from(value).toString('utf8')) as TokenRecord);
  }
}

function refused(problem: string, role: JoinRole = 'worker'): ApiError {
  return new ApiError(
    'Unauthorized',
    `${problem}; create a new token by running "trimast token create --${role}" on a master`,
  );
}
