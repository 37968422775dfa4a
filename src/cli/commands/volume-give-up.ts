/**
 * `trimast volume give-up NODE`: abandons the volumes of an unreachable node, or the DataMissing volumes of a reachable
 * one, and recreates their claims empty.
 */
import { keyOf } from '../../client/object-cache.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { confirmRecovery } from '../recovery/confirm.ts';
import { renderTable } from '../render-table.ts';
import { backupAdvice, lastBackupOf } from '../volumes/backup-advice.ts';
import { readFacts, type VolumeFacts } from '../volumes/facts.ts';
import { giveUp, type Loss, planGiveUp, savedClaimOf } from '../volumes/give-up.ts';
import { rowsOf, tableOf } from '../volumes/rows.ts';

const print = (text: string) => void process.stdout.write(text);

export async function volumeGiveUp(node: string, options: ApiOptions & { yes?: boolean }): Promise<void> {
  await withSession(options, async ({ client }) => {
    const facts = await readFacts(client, undefined, false);
    const loss = planGiveUp(node, facts);
    if (loss.volumes.length + loss.contents.length === 0)
      throw new CliError(
        loss.isReachable
          ? `node "${node}" is reachable, and none of its volumes is DataMissing: shut the machine down permanently first, or delete individual claims`
          : `no volume is stored on a node named "${node}": see "trimast volume list -A"`,
      );
    print(describeLoss(loss, facts));
    for (const claim of loss.claims) print(`${backupAdvice(claim, facts.backups, facts.policy)}\n`);
    if (loss.claims.some((claim) => lastBackupOf(claim, facts.backups)))
      print('Restore those first: this command recreates the claims EMPTY, and their pods start without the data.\n');
    const question = loss.isReachable
      ? 'Delete the pods of the claims above, and recreate the claims empty?'
      : `Is the machine of node "${node}" gone for good, and may all data above be lost?`;
    if (!options.yes && !(await confirmRecovery(question))) throw new CliError('nothing was changed');
    await giveUp(client, loss, (line) => print(`${line}\n`));
    if (!loss.isReachable && facts.nodes.some(({ metadata }) => metadata?.name === node))
      print(`Node "${node}" itself is still listed: "trimast node remove ${node}" takes it out.\n`);
  });
}

function describeLoss(loss: Loss, facts: VolumeFacts): string {
  const { node, isReachable, volumes, claims, pendingClaims = [], snapshots, contents } = loss;
  const pending = new Set(pendingClaims.map((claim) => keyOf(claim)));
  const rows = tableOf(rowsOf({ ...facts, claims }), facts.nowMs, true);
  const unclaimed = volumes.filter(({ metadata }) => !claims.some(({ spec }) => spec?.volumeName === metadata?.name));
  const parts = [
    isReachable ? `No disk of node "${node}" has the data of:\n` : `On the disks of node "${node}" lie:\n`,
    claims.length > 0 ? renderTable(rows) : '',
    ...unclaimed.map((volume) => {
      const claim = savedClaimOf(volume).find((saved) => pending.has(keyOf(saved)));
      const state = claim ? `whose deleted claim ${keyOf(claim)} will be recreated, empty` : 'which no claim has';
      return `volume ${volume.metadata?.name}, ${state}\n`;
    }),
    ...snapshots.map(({ metadata }) => `snapshot ${metadata?.namespace}/${metadata?.name}\n`),
    contents.length > snapshots.length
      ? `${contents.length - snapshots.length} snapshots that nobody names any more\n`
      : '',
  ];
  return `${parts.join('')}\n`;
}
