/**
 * Dashboard sessions. Masters store no active sessions: the browser holds an encrypted cookie that any master can read.
 * The cookie contains either the sign-in token, which is verified on each request, or the user that a certificate
 * named.
 *
 * **The API accepts the cookie only on fetches and WebSockets from the dashboard's origin.** Browsers report each
 * request's source (Fetch Metadata), and pages of other origins, including other ports of the same host, cannot forge
 * it. The cookie is ignored on a navigation, for example to a page that a pod serves through the API. The one exception
 * is a navigation to the dashboard's first page, which changes nothing and which other origins cannot read
 * (`first-view.ts`).
 */
import { randomUUID } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { ApiError } from '../../api/status.ts';
import type { Clock } from '../../lib/clock.ts';
import type { ObjectStore } from '../../store/types.ts';
import type { UserInfo } from '../types.ts';
import { EndedTickets, type Ticket } from './ended-tickets.ts';
import type { Seal } from './seal.ts';
import { SealedCookies, type TakenCookies } from './sealed-cookies.ts';

export const sessionMs = 12 * 60 * 60_000;
/** The lifetime of a sign-in code: enough for `trimast ui` to open the browser. */
export const codeMs = 60_000;

export type Holder = { readonly token: string } | { readonly user: UserInfo };
export type Session = Ticket & {
  readonly holder: Holder;
  /** When the page should renew the session. Absent if it cannot be renewed. */
  readonly renewAtMs?: number | undefined;
};

export class Sessions {
  readonly #seal: Seal;
  readonly #ended: EndedTickets;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly cookies: SealedCookies;

  constructor(seal: Seal, store: Pick<ObjectStore, 'get' | 'transact'>, clock: Pick<Clock, 'nowMs'>) {
    this.#seal = seal;
    this.#ended = new EndedTickets(store);
    this.#clock = clock;
    this.cookies = new SealedCookies(seal);
  }

  /**
   * Returns the session's `Set-Cookie` header.
   *
   * @throws ApiError if the cookie is too large for a browser
   */
  begin(holder: Holder, renewAtMs?: number): string {
    return this.cookies.set('session', { ...this.#ticket(holder, sessionMs), renewAtMs }, sessionMs);
  }

  /** Returns a single-use code that any master accepts for one minute. */
  createCode(holder: Holder): string {
    return this.#seal.close('code', this.#ticket(holder, codeMs));
  }

  /** @throws ApiError Unauthorized */
  async redeem(code: string): Promise<Holder> {
    const ticket = this.#seal.open('code', code) as Session | undefined;
    const nowMs = this.#clock.nowMs();
    if (!ticket || ticket.endsMs <= nowMs || !(await this.#ended.add(ticket, nowMs)))
      throw new ApiError(
        'Unauthorized',
        'this link is invalid, has been used, or is older than a minute: run "trimast ui" again',
      );
    return ticket.holder;
  }

  /**
   * Removes the dashboard's cookies from the headers, so that they never reach a pod or an aggregated API server.
   * Returns the session, or undefined if there is none or it is not valid for this request.
   */
  take(headers: IncomingHttpHeaders): Session | undefined {
    const taken = this.cookies.take(headers);
    const isOwn = headers.upgrade === undefined ? isOwnPage(headers) : isOwnSocket(headers);
    return isOwn ? this.sessionIn(taken) : undefined;
  }

  /** Does not check the origin, so call it only for requests from the dashboard's own page. */
  sessionIn(taken: TakenCookies): Session | undefined {
    const session = taken('session') as Session | undefined;
    return session && session.endsMs > this.#clock.nowMs() && !this.#ended.has(session) ? session : undefined;
  }

  /**
   * Ends the session on every master, including copies of its cookie. Resolves to the header that clears the cookie.
   */
  async end(session: Session | undefined): Promise<string> {
    if (session) await this.endTicket(session);
    return this.cookies.clear('session');
  }

  hasEnded(ticket: Ticket): boolean {
    return this.#ended.has(ticket);
  }

  async endTicket(ticket: Ticket): Promise<void> {
    await this.#ended.add(ticket, this.#clock.nowMs());
  }

  #ticket(holder: Holder, lifeMs: number): Session {
    return { id: randomUUID(), endsMs: this.#clock.nowMs() + lifeMs, holder };
  }
}

/** Whether the request is a fetch by a same-origin page. */
export function isOwnPage(headers: IncomingHttpHeaders): boolean {
  return headers['sec-fetch-site'] === 'same-origin' && headers['sec-fetch-dest'] === 'empty';
}

/**
 * Whether the request is a WebSocket from a same-origin page. Not every browser sends Fetch Metadata for WebSockets,
 * but all send the origin, which pages cannot change. DNS rebinding gains nothing, because another host name carries no
 * session cookie.
 */
export function isOwnSocket(headers: IncomingHttpHeaders): boolean {
  const { upgrade, origin, host, 'sec-fetch-site': site } = headers;
  if (upgrade?.toLowerCase() !== 'websocket') return false;
  return site === undefined ? host !== undefined && origin === `https://${host}` : site === 'same-origin';
}
