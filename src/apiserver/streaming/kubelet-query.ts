/**
 * Translates a stream's query for a kubelet: `?stdin=true&stdout=true&command=ls` becomes
 * `?input=1&output=1&command=ls`.
 */
import type { UpgradeSubresource } from '../streaming-types.ts';

const streams = [
  ['stdin', 'input'],
  ['stdout', 'output'],
  ['stderr', 'error'],
  ['tty', 'tty'],
] as const;

/** Returns the query for the kubelet. It omits the container, which exec and attach pass in the path. */
export function kubeletQuery(subresource: UpgradeSubresource, query: URLSearchParams): URLSearchParams {
  const asked = new URLSearchParams();
  if (subresource === 'portforward') {
    for (const ports of query.getAll('ports')) for (const port of ports.split(',')) asked.append('port', port);
    return asked;
  }
  for (const [name, there] of streams) if (isTrue(query.get(name))) asked.set(there, '1');
  if (subresource === 'exec') for (const argument of query.getAll('command')) asked.append('command', argument);
  return asked;
}

/** Parses a boolean parameter: any value except `0` and `false` is true, including a bare `?stdin`. */
export function isTrue(value: string | null): boolean {
  return value !== null && value !== '0' && value.toLowerCase() !== 'false';
}
