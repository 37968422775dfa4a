/** Turns a host's problems into the Node's conditions. Pure. */
import type { NodeCondition } from '../../api/generated/types/core-v1.ts';
import type { HostProblem, SandboxState } from './requirement.ts';

export const hostProblemCondition = 'HostProblem';

/** The message has one line per problem, and the reason is that of the first. */
export function hostCondition(problems: readonly HostProblem[]): NodeCondition {
  const type = hostProblemCondition;
  const [first] = problems;
  if (!first) return { type, status: 'False', reason: 'NoHostProblem', message: 'the agent finds no problem' };
  return { type, status: 'True', reason: first.reason, message: problems.map(({ message }) => message).join('\n') };
}

/**
 * Returns the problem that makes the node not Ready, if any. A node stays Ready while a pod runs on it, because the
 * cluster would otherwise stop routing to its working pods and evict them, perhaps with nowhere to start them again.
 */
export function notReadyProblem(
  problems: readonly HostProblem[],
  sandboxes: () => readonly SandboxState[],
): Pick<HostProblem, 'reason' | 'message'> | undefined {
  const blocking = problems.find(({ blocksAllPods }) => blocksAllPods);
  if (!blocking || sandboxes().some(({ isRunning }) => isRunning)) return undefined;
  return { reason: blocking.reason, message: blocking.message };
}
