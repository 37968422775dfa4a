/**
 * The host names of the built-in image registry, as HOST:PORT. The leader publishes them in an annotation of the
 * EndpointSlice `default/kubernetes`, which every agent watches and caches. The `edit` and `admin` roles cannot write
 * EndpointSlices, so their users cannot change the names. The functions here are pure.
 */
import type { EndpointSlice } from '../generated/types/discovery-v1.ts';
import { registryGroup } from './types.ts';

export const hostsAnnotation = `${registryGroup}/hosts`;

const maxFormerAddresses = 32;
/** Agents use a host as a directory name, so the pattern must be strict. */
const hostPattern = /^(?:[a-zA-Z0-9][a-zA-Z0-9.-]*|\[[0-9a-fA-F:.]+\]):\d{1,5}$/;
const addressPattern = /^(?:[\d.]+|\[.+\]):\d+$/;

export function publishedHosts(slice: EndpointSlice | undefined): string[] {
  const hosts = slice?.metadata?.annotations?.[hostsAnnotation]?.split(',') ?? [];
  return hosts.filter((host) => hostPattern.test(host));
}

/**
 * Returns the slice with the valid entries of `hosts` published. Up to `maxFormerAddresses` earlier IP addresses are
 * kept, because the image names of existing pods may contain them.
 */
export function withHosts(slice: EndpointSlice, hosts: readonly string[]): EndpointSlice {
  const current = new Set(hosts.filter((host) => hostPattern.test(host)));
  const former = publishedHosts(slice).filter((host) => addressPattern.test(host) && !current.has(host));
  const value = [...current, ...former.slice(0, maxFormerAddresses)].join(',');
  const annotations = { ...slice.metadata?.annotations, [hostsAnnotation]: value };
  return { ...slice, metadata: { ...slice.metadata, annotations } };
}
