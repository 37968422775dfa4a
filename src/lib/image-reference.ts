/**
 * Normalizes image references to containerd's form, for use wherever names are compared, stored or looked up. `busybox`
 * and `index.docker.io/busybox` become `docker.io/library/busybox:latest`. A digest takes precedence over a tag.
 */

const defaultRegistry = 'docker.io';
const oldDefaultRegistry = 'index.docker.io';

/** The full form of a reference, with registry and tag or digest. */
export function normalizeReference(reference: string): string {
  const [tagged = '', digest] = reference.split('@', 2);
  const slash = tagged.indexOf('/');
  const first = slash < 0 ? '' : tagged.slice(0, slash);
  const hasRegistry = /[.:A-Z]/.test(first) || first === 'localhost';
  const registry = hasRegistry && first !== oldDefaultRegistry ? first : defaultRegistry;
  let path = hasRegistry ? tagged.slice(slash + 1) : tagged;
  if (registry === defaultRegistry && !path.includes('/')) path = `library/${path}`;
  const colon = path.indexOf(':');
  const repository = colon < 0 ? path : path.slice(0, colon);
  if (digest !== undefined) return `${registry}/${repository}@${digest}`;
  return `${registry}/${repository}:${colon < 0 ? 'latest' : path.slice(colon + 1)}`;
}

const part = '[a-z0-9]+(?:(?:\\.|_|__|-+)[a-z0-9]+)*';
const valid = new RegExp(
  `^[a-zA-Z0-9.:\\[\\]-]+/${part}(?:/${part})*(?::\\w[\\w.-]{0,127}|@[A-Za-z][A-Za-z0-9+._-]*:[0-9a-fA-F]{32,})$`,
);

/** Returns false for malformed names such as `Nginx`, `nginx latest` or `nginx:`. An image ID counts as valid. */
export function isValidReference(reference: string): boolean {
  return /^(?:sha256:)?[0-9a-f]{64}$/.test(reference) || valid.test(normalizeReference(reference));
}

/**
 * Whether the default pull policy is Always: the reference has the tag `latest` (with or without a digest), or neither
 * tag nor digest. False for invalid references and image IDs.
 */
export function isLatest(reference: string): boolean {
  const [tagged = '', digest] = reference.split('@', 2);
  const colon = tagged.indexOf(':', tagged.lastIndexOf('/') + 1);
  const moves = colon < 0 ? digest === undefined : tagged.slice(colon + 1) === 'latest';
  return moves && !/^[0-9a-f]{64}$/.test(reference) && valid.test(normalizeReference(reference));
}
