/**
 * Decides whether an exited container is restarted: by its first matching restart rule, then its own policy, then the
 * pod's. Pure.
 */
import type { Container } from '../../api/generated/types/core-v1.ts';
import type { RuntimeContainer } from '../runtime/runtime.ts';
import { annotationKeys } from './types.ts';

/**
 * Whether the exited container is restarted. An init container without its own policy is restarted until it succeeds,
 * unless the pod's policy is Never.
 */
export function shouldRestart(
  container: Container,
  podPolicy: string | undefined,
  exitCode: number,
  kind: 'init' | 'regular' | 'ephemeral',
): boolean {
  if (kind === 'ephemeral') return false;
  if (ruleAction(container, exitCode) === 'Restart' || restartsAll(container, exitCode)) return true;
  const policy = container.restartPolicy ?? podPolicy ?? 'Always';
  if (policy === 'Never') return false;
  const isPlainInit = kind === 'init' && container.restartPolicy !== 'Always';
  return exitCode !== 0 || (policy === 'Always' && !isPlainInit);
}

export function restartsAll(container: Container, exitCode: number): boolean {
  return ruleAction(container, exitCode) === 'RestartAllContainers';
}

export function hasRestartAllRule({ restartPolicyRules = [] }: Container): boolean {
  return restartPolicyRules.some(({ action }) => action === 'RestartAllContainers');
}

function ruleAction({ restartPolicy, restartPolicyRules }: Container, exitCode: number): string | undefined {
  if (restartPolicy === undefined) return undefined;
  return restartPolicyRules?.find(({ exitCodes }) => {
    const isNamed = exitCodes?.values?.includes(exitCode) === true;
    return exitCodes?.operator === 'In' ? isNamed : exitCodes?.operator === 'NotIn' && !isNamed;
  })?.action;
}

/**
 * Returns how many times all containers of the pod had been restarted when this one was created. See `restart-all.ts`.
 */
export function roundOf({ annotations }: RuntimeContainer): number {
  return Number(annotations[annotationKeys.round]) || 0;
}

export function isSuperseded(container: RuntimeContainer | undefined): boolean {
  return container?.restartAll === 'superseded';
}

/** Returns the value of {@link roundOf} for a container that is created now. */
export function currentRound(containers: readonly RuntimeContainer[]): number {
  return Math.max(0, ...containers.map((container) => roundOf(container) + Number(isSuperseded(container))));
}
