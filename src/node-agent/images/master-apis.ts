/** Derives the masters' API and image registry addresses from the cluster's own endpoints. Pure. */
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { publishedHosts } from '../../api/image-registry/hosts.ts';

/** Returns each master's HOST:PORT from the endpoints of the `kubernetes` Service. Empty if they are not known yet. */
export function masterApis(slice: EndpointSlice | undefined): string[] {
  const port = slice?.ports?.[0]?.port;
  const hosts = (slice?.endpoints ?? []).flatMap(({ addresses }) => addresses ?? []);
  return hosts.map((host) => (host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`));
}

/**
 * Returns every HOST:PORT by which an image reference may address the built-in registry. The current masters come
 * first.
 */
export function registryHosts(configured: readonly string[] | undefined, slice: EndpointSlice | undefined): string[] {
  return [...new Set([...masterApis(slice), ...(configured ?? []), ...publishedHosts(slice)])];
}
