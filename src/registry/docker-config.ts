/** Parses Docker credentials (`config.json`, and Secrets of type `kubernetes.io/dockerconfigjson`). Pure. */

export interface DockerLogin {
  readonly username: string;
  readonly password: string;
}

export interface AuthEntry {
  readonly username?: string;
  readonly password?: string;
  /** `USER:PASSWORD` in base64. */
  readonly auth?: string;
}

export type AuthEntries = Readonly<Record<string, AuthEntry>>;

/** Returns undefined if the entry has no user name. */
export function loginOf({ username, password, auth }: AuthEntry): DockerLogin | undefined {
  if (username) return { username, password: password ?? '' };
  const [name = '', ...rest] = Buffer.from(auth ?? '', 'base64')
    .toString()
    .split(':');
  return name === '' ? undefined : { username: name, password: rest.join(':') };
}

/**
 * Returns a Secret's credentials by registry. A malformed Secret, which the API server normally rejects, yields none.
 */
export function authEntries({
  data = {},
}: {
  readonly data?: Readonly<Record<string, string>> | undefined;
}): AuthEntries {
  const modern = data['.dockerconfigjson'];
  const text = Buffer.from(modern ?? data['.dockercfg'] ?? '', 'base64').toString();
  try {
    const parsed = JSON.parse(text) as { auths?: AuthEntries } & AuthEntries;
    return (modern === undefined ? parsed : parsed.auths) ?? {};
  } catch {
    return {};
  }
}
