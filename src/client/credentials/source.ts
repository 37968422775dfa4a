/** Credentials that change while a client runs. */

/** A bearer token, and a client certificate and key in PEM format. */
export interface Credentials {
  readonly token?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** One source serves all connections of a client. */
export interface CredentialSource {
  /**
   * Returns the credentials, which are cached between requests.
   * @throws Error that says why none are available
   */
  get(): Promise<Credentials>;
  /**
   * Reports that the server returned 401 for `used`, so that the source fetches its credentials again. Does nothing if
   * `used` has already been replaced.
   */
  reject(used: Credentials): void;
}

export function sameCredentials(a: Credentials, b: Credentials): boolean {
  return a.token === b.token && a.cert === b.cert && a.key === b.key;
}
