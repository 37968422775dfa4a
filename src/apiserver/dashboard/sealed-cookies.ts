/**
 * The dashboard's cookies. They are encrypted, so every master can read them but the browser cannot, and they are
 * HttpOnly. `NAME` holds the session, and `NAME-PURPOSE` any other value.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { ApiError } from '../../api/status.ts';
import type { Purpose, Seal } from './seal.ts';

/** Browsers silently drop larger cookies. */
const maxCookieBytes = 4_096;

/** Reads a cookie of the request. Returns undefined if it is missing or was not encrypted by this cluster. */
export type TakenCookies = (purpose: Purpose) => unknown;

export class SealedCookies {
  readonly #seal: Seal;
  /** The name differs per cluster, because clusters on one host share cookies regardless of port. */
  readonly #name: string;

  constructor(seal: Seal) {
    this.#seal = seal;
    this.#name = `__Host-trimast-${seal.name}`;
  }

  /**
   * Returns the `Set-Cookie` header.
   *
   * @throws ApiError if the cookie is too large for a browser
   */
  set(purpose: Purpose, value: object, lifeMs: number): string {
    const sealed = this.#seal.close(purpose, value);
    if (this.#nameOf(purpose).length + sealed.length > maxCookieBytes)
      throw new ApiError('BadRequest', `the token is too long for a cookie: ${sealed.length} bytes when encrypted`);
    return this.#header(purpose, sealed, lifeMs);
  }

  /** Returns the `Set-Cookie` header that deletes the cookie. */
  clear(purpose: Purpose): string {
    return this.#header(purpose, '', 0);
  }

  /** Removes the dashboard's cookies from the headers, so that they never reach a pod or an aggregated API server. */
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
