/**
 * The advice that `trimast node remove` prints about the node's volumes and the backup credentials that it may hold.
 */
import { backupResources, policyName } from '../../api/volume-backups/types.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { backupAdvice } from './backup-advice.ts';
import { readFacts } from './facts.ts';
import { planLoss } from './give-up.ts';

/**
 * Returns the lines to print. The node is already removed, so an error becomes one more line instead of failing the
 * command.
 */
export async function removedNodeAdvice(node: string, options: ApiOptions): Promise<string[]> {
  const lines: string[] = [];
  await withSession(options, async ({ client }) => {
    if (await orMissing(client.get(backupResources.policies, { name: policyName })))
      lines.push("The node may also hold the volume backups' bucket keys and repository password: replace those too.");
    const facts = await readFacts(client, undefined, false);
    const { claims } = planLoss(node, facts);
    if (claims.length === 0) return;
    lines.push(
      "The node's disks hold the data of these claims, whose pods cannot start:",
      ...claims.map((claim) => `  ${backupAdvice(claim, facts.backups, facts.policy)}`),
      `After you have restored the claims that have backups, "trimast volume give-up ${node}" recreates the others empty.`,
    );
  }).catch(({ message }: Error) =>
    lines.push(`The node's volumes could not be checked (${message}). Check them with "trimast volume list -A".`),
  );
  return lines;
}
