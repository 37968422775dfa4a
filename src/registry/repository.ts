/** Repository names, whose first part is the Kubernetes namespace that owns the repository. Pure. */
import { RegistryError } from './registry-error.ts';

const namePattern = /^[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*(?:\/[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*)*$/;
const tagPattern = /^[a-zA-Z0-9_][a-zA-Z0-9._-]{0,127}$/;
const namespacePattern = /^[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?$/;
/** Leaves space for the host name, because many clients limit a reference to 255 characters. */
const maxNameLength = 200;
const defaultNamespace = 'default';

export interface Repository {
  readonly namespace: string;
  /** The name without the namespace. */
  readonly name: string;
}

/**
 * A name without a slash, such as `app`, means `default/app`.
 *
 * @throws RegistryError NAME_INVALID
 */
export function parseRepository(text: string): Repository {
  const refuse = (why: string) =>
    new RegistryError('NAME_INVALID', `"${text.slice(0, 300)}" is not a valid repository name: ${why}`);
  if (text.length > maxNameLength) throw refuse(`it has more than ${maxNameLength} characters`);
  if (!namePattern.test(text))
    throw refuse(
      'it must consist of lower-case letters and digits, separated by ".", "_", "__", "/" or one or more "-"',
    );
  const slash = text.indexOf('/');
  if (slash < 0) return { namespace: defaultNamespace, name: text };
  const namespace = text.slice(0, slash);
  if (!namespacePattern.test(namespace))
    throw refuse(`its first part must be a namespace, and "${namespace}" is not a valid namespace name`);
  return { namespace, name: text.slice(slash + 1) };
}

/** Whether the text is a valid OCI repository name. It does not check for a namespace. */
export function isRepositoryName(text: string): boolean {
  return text.length <= maxNameLength && namePattern.test(text);
}

export function isTag(text: string): boolean {
  return tagPattern.test(text);
}

export function fullName({ namespace, name }: Repository): string {
  return `${namespace}/${name}`;
}
