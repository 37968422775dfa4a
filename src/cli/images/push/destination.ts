/** Derives an image's name in the built-in registry: `NAMESPACE/NAME:TAG`. Pure. */
import { isValidReference, normalizeReference } from '../../../lib/image-reference.ts';
import { CliError } from '../../cli-error.ts';
import type { Destination } from './push-image.ts';

/**
 * `name` is the user's input, with or without the registry's `host`. If it has no namespace, `namespace` is used.
 * @throws CliError if the name is invalid, has a digest or belongs to another registry
 */
export function destinationOf(name: string, host: string, namespace: string): Destination {
  const path = name.startsWith(`${host}/`) ? name.slice(host.length + 1) : name;
  const full = `${host}/${path.includes('/') ? '' : `${namespace}/`}${path}`;
  const [first = ''] = path.split('/');
  if (path.includes('@') || !isValidReference(full) || (path.includes('/') && /[.:]/.test(first)))
    throw new CliError(
      `"${name}" is not a valid image name for this cluster's registry: use a name such as ${namespace}/app:1, where ${namespace} is the Kubernetes namespace`,
      { exitCode: 2 },
    );
  const normal = normalizeReference(full).slice(host.length + 1);
  const colon = normal.lastIndexOf(':');
  return { repository: normal.slice(0, colon), tag: normal.slice(colon + 1) };
}

/** Returns the default name for an image from elsewhere: the last part of its name, in `namespace`. */
export function usualName(name: string, namespace: string): string {
  const tagged = normalizeReference(name).replace(/@.*$/, '');
  return `${namespace}/${tagged.slice(tagged.lastIndexOf('/') + 1)}`;
}
