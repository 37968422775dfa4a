/** Says what is doubtful about the backups that a restore has chosen, and asks where a name is ambiguous. */
import type { StoredVolume } from '../../backup/volumes/catalog.ts';
import { looksEmptied, type PlannedRestore } from '../../backup/volumes/restore-plan.ts';
import { confirmRecovery } from '../recovery/confirm.ts';
import { sizeText } from '../volumes/rows.ts';
import { printNote } from './follow.ts';

const describe = ({ id, takenMs, uid, record }: StoredVolume) =>
  `${id.slice(0, 8)} (${new Date(takenMs).toISOString()}, claim UID ${uid.slice(0, 8)}, ` +
  `${record ? `${sizeText(record.dataBytes)} of data` : 'unverified'})`;

/** Pure. */
export function warningsOf({ backup, rivals = [] }: PlannedRestore, stored: readonly StoredVolume[]): string[] {
  const { id, uid, takenMs, record } = backup;
  const later = stored.find((one) => one.uid === uid && !one.record && one.takenMs > takenMs);
  return [
    !record && `backup ${id.slice(0, 8)} is unverified: it has no completion record, and may lack files`,
    record?.consistency === 'live' && `backup ${id.slice(0, 8)} was read file by file while pods could write`,
    record && later && `there is a later backup without a completion record: ${describe(later)}`,
    rivals.length > 0 &&
      `several claims have had this name. The newest backup is ${describe(backup)}; ` +
        `the others have ${rivals.map(describe).join(', ')}`,
  ].filter((text) => typeof text === 'string');
}

/** Returns the restores that go ahead. A doubtful one needs a yes at a terminal, which `--yes` does not give. */
export async function confirmChoices(
  planned: readonly PlannedRestore[],
  stored: readonly StoredVolume[],
  { dryRun, yes }: { readonly dryRun?: boolean; readonly yes?: boolean },
): Promise<PlannedRestore[]> {
  const confirmed = [];
  for (const restore of planned) {
    for (const warning of warningsOf(restore, stored)) printNote(`Warning: ${restore.key}: ${warning}`);
    const isClear = dryRun || !looksEmptied(restore);
    const ask = async () => process.stdin.isTTY && !yes && confirmRecovery('Restore the newest?');
    if (isClear || (await ask())) confirmed.push(restore);
  }
  return confirmed;
}
