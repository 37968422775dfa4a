/** The store keys of API objects: `/registry/<group or "core">/<resource>/[<namespace>/]<name>`. */
import type { GroupVersionResource } from '../api/types.ts';
import { type KeyRange, prefixEnd } from '../store/types.ts';

type Located = Pick<GroupVersionResource, 'group' | 'resource'> & {
  readonly stored?: GroupVersionResource | undefined;
};

const root = '/registry/';
const beyondAscii = /[\u0080-\uffff]/;

export function resourcePrefix(resource: Located): string {
  const located = resource.stored ?? resource;
  return `${root}${located.group === '' ? 'core' : located.group}/${located.resource}/`;
}

/** Keys are byte strings, so non-ASCII names are encoded as UTF-8. */
function bytesOf(text: string): string {
  return beyondAscii.test(text) ? Buffer.from(text, 'utf8').toString('latin1') : text;
}

export function objectKey(resource: Located, namespace: string | undefined, name: string): string {
  const scope = namespace === undefined ? '' : `${bytesOf(namespace)}/`;
  return `${resourcePrefix(resource)}${scope}${bytesOf(name)}`;
}

/** Returns the key range of all objects of a resource, or of those in one namespace. */
export function collectionRange(
  resource: Located,
  namespace: string | undefined,
): Required<KeyRange> & { end: string } {
  const key = namespace === undefined ? resourcePrefix(resource) : `${resourcePrefix(resource)}${bytesOf(namespace)}/`;
  return { key, end: prefixEnd(key) };
}
