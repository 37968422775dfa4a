/**
 * Decides whether to taint, untaint or delete a Node, given the state of its machine. A NotReady Node is deleted only
 * if the cloud keeps reporting its machine as gone for a while, and also reports the machine of a ready node as
 * running. A cloud that sees no machines at all (wrong account, lost permission) therefore deletes no Node. Pure.
 */
import type { Node, Taint } from '../../api/generated/types/core-v1.ts';
import type { Machine } from '../provider.ts';

/** Added to a NotReady Node whose machine is shut down, and removed when the Node is ready again. */
export const shutdownTaint: Taint = { key: 'node.cloudprovider.kubernetes.io/shutdown', effect: 'NoSchedule' };
/**
 * How long the cloud must report a machine as gone before its Node is deleted. A cloud may take some seconds to list a
 * new machine.
 */
export const certainAfterMs = 20_000;

export interface Observation {
  readonly node: Node;
  readonly machine: Machine | undefined;
  /**
   * The machine of one ready Node that has a provider ID. Undefined if there is no such Node or the cloud did not
   * report its machine.
   */
  readonly witness: Machine | undefined;
  /** How long the cloud has continuously reported the machine as gone. */
  readonly goneForMs: number;
}

export type LifecycleStep =
  /** `doubt` means that the cloud reports the machine as gone, but the report cannot be trusted. */
  { readonly do: 'nothing' | 'delete' | 'doubt' } | { readonly do: 'taint'; readonly taints: Taint[] };

const readiness = ({ status }: Node) => status?.conditions?.find(({ type }) => type === 'Ready')?.status;

export const isReady = (node: Node): boolean => readiness(node) === 'True';

/** Plans the step for a node that is not ready. */
export function planUnready({ node, machine, witness, goneForMs }: Observation): LifecycleStep {
  const taints = node.spec?.taints ?? [];
  if (machine?.state === 'off' && !taints.some(isShutdown)) return { do: 'taint', taints: [...taints, shutdownTaint] };
  // Keep the Node unless its machine has been reported gone for long enough. Also keep it with Ready=False: its own
  // agent sets that, so the machine exists.
  if (machine?.state !== 'gone' || goneForMs < certainAfterMs || readiness(node) === 'False') return { do: 'nothing' };
  return { do: witness?.state === 'running' ? 'delete' : 'doubt' };
}

/** Plans the step for a ready node: removes the shutdown taint. */
export function planReady({ spec }: Node): LifecycleStep {
  const taints = spec?.taints ?? [];
  return taints.some(isShutdown)
    ? { do: 'taint', taints: taints.filter((taint) => !isShutdown(taint)) }
    : { do: 'nothing' };
}

function isShutdown({ key, effect }: Taint): boolean {
  return key === shutdownTaint.key && effect === shutdownTaint.effect;
}
