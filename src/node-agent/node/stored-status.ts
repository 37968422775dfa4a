/** Compares the status that the masters have stored for this node with the agent's last report. Pure. */
import type { NodeStatus } from '../../api/generated/types/core-v1.ts';

/**
 * Whether the report must be sent again. A late Hello can overwrite the readiness or list a released volume, and a
 * master of release 0.2.0 can erase a volume in use. A node that is marked lost is restored by its master instead.
 */
export function contradicts(stored: NodeStatus | undefined, reported: NodeStatus): boolean {
  if (String(stored?.volumesInUse ?? []) !== String(reported.volumesInUse ?? [])) return true;
  const ready = readiness(stored);
  return (ready === 'True' || ready === 'False') && ready !== readiness(reported);
}

function readiness(status: NodeStatus | undefined): string | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status;
}
