/**
 * The dashboard's cookies: sealed, so that every master can read them and no browser can, and hidden from scripts. `NAME` holds the session, `NAME-PURPOSE`
 * what else there is.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { ApiError } from '../../api/status.ts';
import type { Purpose, Seal } from './seal.ts';

/** Browsers drop larger ones without a word. */
const maxCookieBytes = 4_096;

/** Reads what a request brought; undefined: none, or not ours. */
export type TakenCookies = (purpose: Purpose) => unknown;

export class SealedCookies {
  readonly #seal: Seal;
  /** Clusters at the same host have different ones: cookies know no ports. */
  readonly #name: string;

  constructor(seal: Seal) {
    this.#seal = seal;
    this.#name = `__Host-trimast-${seal.name}`;
  }

  /** As the header `Set-Cookie`. @throws ApiError when no browser would keep it */
  set(purpose: Purpose, value: object, lifeMs: number): string {
    const sealed = this.#seal.close(purpose, value);
    if (this.#nameOf(purpose).length + sealed.length > maxCookieBytes)
      throw new ApiError('BadRequest', `the token is too long for a cookie: ${sealed.length} bytes when encrypted`);
    return this.#header(purpose, sealed, lifeMs);
  }

  /** Makes the browser forget it. */
  clear(purpose: Purpose): string {
    return this.#header(purpose, '', 0);
  }

  /** Takes all of them out of the headers, so that no pod and no other API server sees them. */
  take(headers: IncomingHttpHeaders): TakenCookies {
    const cookies = headers.cookie?.split(/; */) ?? [];
    const isOurs = (one: string) => one.startsWith(`${this.#name}=`) || one.startsWith(`${this.#name}-`);
    const others = cookies.filter((one) => !isOurs(one));
    if (others.length > 0) headers.cookie = others.join('; ');
    else delete headers.cookie;
    return (purpose) => {
      const start = `${this.#nameOf(purpose)}=`;
      const found = cookies.find((one) => one.startsWith(start));
      return found === undefined ? undefined : this.#seal.open(purpose, found.slice(start.length));
    };
  }

  #nameOf(purpose: Purpose): string {
    return purpose === 'session' ? this.#name : `${this.#name}-${purpose}`;
  }

  #header(purpose: Purpose, value: string, lifeMs: number): string {
    const life = `Max-Age=${Math.round(lifeMs / 1_000)}`;
    return `${this.#nameOf(purpose)}=${value}; Path=/; ${life}; Secure; HttpOnly; SameSite=Strict`;
  }
}
