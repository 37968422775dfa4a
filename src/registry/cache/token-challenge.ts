/** The token authentication of registries (distribution's `spec/auth/token.md`). Pure. */

/**
 * Returns the token URL from a `WWW-Authenticate` header, or undefined if it has no Bearer challenge with a valid
 * realm.
 */
export function tokenUrl(challenge: string, repository: string): URL | undefined {
  const start = challenge.search(/(?:^|,)\s*bearer\s/i);
  if (start < 0) return undefined;
  const fields = new Map<string, string>();
  for (const [, key = '', quoted, plain = ''] of challenge.slice(start).matchAll(/(\w+)=(?:"([^"]*)"|([^\s,]+))/g))
    if (!fields.has(key.toLowerCase())) fields.set(key.toLowerCase(), quoted ?? plain);
  const url = URL.parse(fields.get('realm') ?? '');
  if (!url) return undefined;
  const service = fields.get('service');
  if (service) url.searchParams.set('service', service);
  for (const scope of (fields.get('scope') || `repository:${repository}:pull`).split(' '))
    url.searchParams.append('scope', scope);
  return url;
}

/** Returns undefined if the body is not a token response. */
export function tokenIn(body: string): string | undefined {
  try {
    const { token, access_token } = JSON.parse(body) as Record<string, unknown>;
    return [token, access_token].find((one): one is string => typeof one === 'string' && one !== '');
  } catch {
    return undefined;
  }
}
