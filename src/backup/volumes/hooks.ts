/**
 * Hooks are commands that run in a container before and after the snapshot. They are literal environment variables, not
 * annotations: `env` is immutable, so only the author of the pod spec can set them, and permission to patch a pod does
 * not grant exec. Pure.
 */
import type { Container, Pod } from '../../api/generated/types/core-v1.ts';
import { parseDurationMs } from '../../lib/duration.ts';

export const hookVariables = {
  pre: 'TRIMAST_BACKUP_PRE_HOOK',
  post: 'TRIMAST_BACKUP_POST_HOOK',
  timeout: 'TRIMAST_BACKUP_HOOK_TIMEOUT',
} as const;

const defaultTimeoutMs = 60_000;
/**
 * A node backs up one volume at a time, so the limits on hook timeout and hook count bound how long one tenant can
 * delay other tenants.
 */
const maxTimeoutMs = 10 * 60_000;
const maxHooks = 4;

export interface Hook {
  readonly pod: string;
  readonly podUid: string;
  readonly container: string;
  readonly pre: readonly string[] | undefined;
  readonly post: readonly string[] | undefined;
  readonly timeoutMs: number;
}

/**
 * Returns the hooks of the pods' running containers.
 * @throws Error if a hook is invalid, or if more than `maxHooks` containers have hooks
 */
export function hooksOf(pods: readonly Pod[]): Hook[] {
  const hooks = pods.flatMap((pod) => declaredHooks(pod, (container) => isRunning(pod, container)));
  if (hooks.length > maxHooks)
    throw new Error(`${hooks.length} containers have backup hooks, but at most ${maxHooks} are allowed`);
  return hooks;
}

/**
 * Returns the hooks of containers that should be running but are not. Init containers other than sidecars are expected
 * to exit.
 */
export function stoppedHooksOf(pods: readonly Pod[]): Hook[] {
  return pods.flatMap((pod) => {
    const lasts = (container: Container) =>
      container.restartPolicy === 'Always' || !pod.spec?.initContainers?.includes(container);
    return declaredHooks(pod, (container) => lasts(container) && !isRunning(pod, container));
  });
}

function declaredHooks(pod: Pod, isWanted: (container: Container) => boolean): Hook[] {
  return [...(pod.spec?.initContainers ?? []), ...(pod.spec?.containers ?? [])]
    .filter(isWanted)
    .map((container) => hookOf(pod, container))
    .filter(({ pre, post }) => pre ?? post);
}

function isRunning({ status }: Pod, container: Container): boolean {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return statuses.some(({ name, state }) => name === container.name && state?.running);
}

/**
 * Removes what a failed hook printed from a problem. The output can hold the pod's secrets, so it belongs in the
 * claim's status only, not in logs or support bundles.
 */
export function withoutHookOutput(problem: string): string {
  return problem.replace(/((?:pre|post) hook in pod "[^"]*", container "[^"]*"): .*/s, '$1 failed');
}

function hookOf({ metadata }: Pod, { name: container, env = [] }: Container): Hook {
  const invalid = (variable: string, why: string) =>
    new Error(`${variable} of pod "${metadata?.name}", container "${container}" ${why}`);
  const read = (variable: string) => {
    const found = env.findLast(({ name }) => name === variable);
    if (found?.valueFrom) throw invalid(variable, 'must have a literal value, not valueFrom');
    return found?.value?.trim() || undefined;
  };
  const command = (variable: string) => {
    const text = read(variable);
    if (text === undefined) return undefined;
    if (!/^\[\s*"/.test(text)) return ['/bin/sh', '-c', text];
    return parseWords(text) ?? raise(invalid(variable, 'begins with [" but is not a JSON array of strings'));
  };
  const timeout = read(hookVariables.timeout);
  const timeoutMs = timeout === undefined ? defaultTimeoutMs : (parseDurationMs(timeout) ?? 0);
  if (timeoutMs <= 0 || timeoutMs > maxTimeoutMs)
    throw invalid(
      hookVariables.timeout,
      `must be a positive duration of at most ${maxTimeoutMs / 60_000}m, such as 90s`,
    );
  const [pre, post] = [command(hookVariables.pre), command(hookVariables.post)];
  return { pod: metadata!.name!, podUid: metadata!.uid!, container, pre, post, timeoutMs };
}

function parseWords(text: string): string[] | undefined {
  try {
    const words: unknown[] = JSON.parse(text);
    return words.every((word) => typeof word === 'string') ? words : undefined;
  } catch {
    return undefined;
  }
}

function raise(error: Error): never {
  throw error;
}
