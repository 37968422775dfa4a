/**
 * Validates `disable`, the leader's components that external ones replace, such as the stock kube-scheduler and
 * kube-controller-manager.
 */
import { controllerNames } from '../controllers/index.ts';

/** `controllers` covers all controllers except those that a Kubernetes API server runs itself. */
const groups = ['scheduler', 'controllers'] as const;

/** Returns the problem with the names, or undefined if they are valid. */
export function disableProblem(names: readonly string[]): string | undefined {
  if (!Array.isArray(names)) return 'must be a list of names';
  const known: readonly string[] = [...groups, ...controllerNames];
  const unknown = names.find((name) => !known.includes(name));
  return unknown === undefined
    ? undefined
    : `contains ${JSON.stringify(unknown)}, which is not one of ${[...known].sort().join(', ')}`;
}
