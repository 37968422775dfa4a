/**
 * Cleans a URL path like Go's `path.Clean`, as Kubernetes does for webhooks: removes repeated and trailing slashes, and
 * resolves dot segments. The result always starts with a slash. Pure.
 */
export function cleanPath(path: string): string {
  const parts: string[] = [];
  for (const part of path.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  return `/${parts.join('/')}`;
}
