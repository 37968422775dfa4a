/** Types and helpers for the checks of the Pod Security Standards. */
import type { Container, EphemeralContainer, PodSpec } from '../generated/types/core-v1.ts';

export interface CheckedPod {
  readonly annotations: Readonly<Record<string, string>>;
  readonly spec: PodSpec;
}

export interface Violation {
  readonly reason: string;
  /** Empty if the reason is sufficient. */
  readonly detail: string;
}

export type CheckFunction = (pod: CheckedPod) => Violation | undefined;

export interface Check {
  readonly id: string;
  /** Each implementation with the Kubernetes minor version that introduced it, oldest first. */
  readonly versions: readonly (readonly [since: number, check: CheckFunction])[];
  /** For a restricted check, the baseline checks that it replaces. */
  readonly overrides?: readonly string[] | undefined;
}

export type AnyContainer = Container | EphemeralContainer;

/** Returns all containers in the order in which Kubernetes lists them in messages. */
export function containersOf({
  initContainers = [],
  containers = [],
  ephemeralContainers = [],
}: PodSpec): AnyContainer[] {
  return [...initContainers, ...containers, ...ephemeralContainers];
}

export function namesWhere(spec: PodSpec, holds: (container: AnyContainer) => boolean): string[] {
  return containersOf(spec)
    .filter(holds)
    .map(({ name }) => name);
}

export function plural(singular: string, many: string, count: number): string {
  return count === 1 ? singular : many;
}

/** Formats items as a quoted list, such as `"a", "b"`. */
export function quoted(items: Iterable<string>): string {
  const list = [...items];
  return list.length === 0 ? '' : `"${list.join('", "')}"`;
}

/** Formats container names for a message, such as `container "a"` or `containers "a", "b"`. */
export function theContainers(names: readonly string[]): string {
  return `${plural('container', 'containers', names.length)} ${quoted(names)}`;
}

/** Returns the distinct items, sorted. */
export function sorted(items: Iterable<string>): string[] {
  return [...new Set(items)].sort();
}

/**
 * Names the parts of a pod that set a forbidden value, such as `pod and container "a"`. Returns an empty string if
 * there are none.
 */
export function setters(pod: boolean, names: readonly string[]): string {
  return [...(pod ? ['pod'] : []), ...(names.length > 0 ? [theContainers(names)] : [])].join(' and ');
}

export function isWindows({ os }: PodSpec): boolean {
  return os?.name === 'windows';
}

/** Whether the pod runs in its own user namespace, where root is unprivileged on the host. */
export function hasOwnUsers({ hostUsers }: PodSpec): boolean {
  return hostUsers === false;
}
