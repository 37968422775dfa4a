import type { FieldsOf } from '../../../lib/config/fields.ts';
import { type TlsConfig, tlsFields } from '../config/tls.ts';

export const userAgent = 'trimast-log-agent';

/** The settings shared by all HTTP outputs. */
export interface HttpConfig {
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly token?: string | undefined;
  readonly tls?: TlsConfig | undefined;
}

export const httpFields = {
  url: {
    type: 'text',
    required: true,
    meaning: 'Address of the receiver: `https://host:port`, optionally with a path.',
  },
  headers: { type: 'map', of: { type: 'text' }, meaning: 'Additional HTTP headers to send with each request.' },
  username: { type: 'text', meaning: 'User (basic authentication).' },
  password: { type: 'text', meaning: "The user's password." },
  token: { type: 'text', meaning: 'A bearer token, as an alternative to username and password.' },
  tls: { type: 'object', fields: tlsFields, meaning: 'TLS settings for https URLs.' },
} satisfies FieldsOf<HttpConfig>;

export function httpProblem({ url, headers = {}, username, token }: HttpConfig): string | undefined {
  if (!/^https?:\/\/[^/]/.test(url) || !URL.canParse(url))
    return `url must be a valid URL that begins with https:// or http://, but is "${url}"`;
  if (new URL(url).username !== '') return 'url must not contain a user name; set username and password instead';
  if (username !== undefined && token !== undefined) return 'username and token are both set; remove one of them';
  const wrong = Object.entries(headers).find(
    ([name, value]) => !/^[\w!#$%&'*+.^`|~-]+$/.test(name) || /[\r\n\0]/.test(value),
  );
  return (
    wrong &&
    `headers: ${JSON.stringify(wrong[0])} is not a valid header name, or its value contains a line break or NUL`
  );
}

/** Returns the configured headers, including authorization, with lower-case names. */
export function headersOf({ headers = {}, username, password = '', token }: HttpConfig): Record<string, string> {
  const own = Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));
  if (token !== undefined) return { authorization: `Bearer ${token}`, ...own };
  if (username === undefined) return own;
  return { authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`, ...own };
}

/** Returns the URL, with `path` added if the URL has no path of its own. */
export function urlWith(url: string, path: string): URL {
  const whole = new URL(url);
  if (whole.pathname === '/') whole.pathname = path;
  return whole;
}
