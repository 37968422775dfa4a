/**
 * Removes machines that were created for the cluster but never joined: they cost money and count against their group's
 * maximum size.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import type { NodeData } from '../../client/node-data.ts';
import type { Logger } from '../../lib/logger.ts';
import type { MachineFinder, WholeNodeGroups } from '../cloud.ts';
import { identityOf } from '../nodes/plan.ts';
import type { NodeGroup } from '../provider.ts';
import type { LostMachine } from './history.ts';

export interface LostMachineTools {
  readonly groups: WholeNodeGroups;
  readonly find: MachineFinder;
  readonly nodes: readonly Node[];
  readonly data: NodeData;
  readonly logger: Logger;
}

/**
 * Removes the lost machines, except those that belong to a Node or hold data. Never shrinks a group below its minimum
 * size.
 */
export async function removeLost(
  { groups, find, nodes, data, logger }: LostMachineTools,
  listed: readonly NodeGroup[],
  lost: readonly LostMachine[],
): Promise<void> {
  if (lost.length === 0) return;
  try {
    // Look up the machines of Nodes without a provider ID, so that they are not removed as lost. An agent that is not
    // configured for the cloud registers such a Node.
    const nameless = nodes.filter(({ spec }) => spec?.providerID === undefined);
    // Also look up the machines of deleted Nodes that hold data, because they look as if they had never joined.
    const names = new Set(nodes.map(({ metadata }) => metadata?.name));
    const deleted = [...data.keys()].filter((name) => !names.has(name)).map((name) => ({ metadata: { name } }));
    const machines = await Promise.all([...nameless, ...deleted].map((node) => find(identityOf(node))));
    if (machines.includes(undefined)) return;
    const working = new Set(machines.map((machine) => machine!.providerId));
    for (const { id, size, minSize } of listed) {
      const its = lost.filter(({ group, providerId }) => group === id && !working.has(providerId));
      for (const { providerId } of its.slice(0, Math.max(0, size - minSize))) {
        logger.warn({ group: id, machine: providerId }, 'removing a machine that has not joined the cluster');
        await groups.remove(id, providerId);
      }
    }
  } catch (error) {
    logger.warn(
      { error: (error as Error).message },
      'cannot remove the machines that have not joined the cluster; will retry',
    );
  }
}
