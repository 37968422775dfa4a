/** Credentials that change while a client runs. */

/** PEM, and a bearer token. */
export interface Credentials {
  readonly token?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** One source serves all connections of a client. */
export interface CredentialSource {
  /** Cached between requests. @throws Error that says why there are none */
  get(): Promise<Credentials>;
  /** The server answered 401 to these, so the next `get` fetches new ones, unless that has happened already. */
  reject(used: Credentials): void;
}

export function sameCredentials(a: Credentials, b: Credentials): boolean {
  return a.token === b.token && a.cert === b.cert && a.key === b.key;
}
