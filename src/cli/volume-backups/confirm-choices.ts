/**
 * Warns about doubtful backups that a restore has chosen, and requires confirmation for a default choice that looks
 * wrong.
 */
import type { Restorable, StoredVolume } from '../../backup/volumes/catalog.ts';
import { describeCluster } from '../../backup/volumes/ownership.ts';
import {
  fullerBackup,
  isForeign,
  looksEmptied,
  type PlannedRestore,
  wasJustEmptied,
} from '../../backup/volumes/restore-plan.ts';
import { confirmRecovery } from '../recovery/confirm.ts';
import { sizeText } from '../volumes/rows.ts';
import { printNote } from './follow.ts';

export interface ChoiceOptions {
  readonly dryRun?: boolean | undefined;
  readonly yes?: boolean | undefined;
  /** The backup ID that the user chose, if any. */
  readonly snapshot?: string | undefined;
  /** This cluster's identity. */
  readonly cluster?: string | undefined;
  /** The size of the data in unverified backups, by ID. */
  readonly sizes?: ReadonlyMap<string, number> | undefined;
}

const describe = ({ id, takenMs, uid, record }: StoredVolume) =>
  `${id.slice(0, 8)} (${new Date(takenMs).toISOString()}, claim UID ${uid.slice(0, 8)}, ` +
  `${record ? `${sizeText(record.dataBytes)} of data` : 'unverified'})`;

const claimKey = ({ namespace, name }: StoredVolume) => `${namespace}/${name}`;
const isText = (text: unknown) => typeof text === 'string';

/** Returns the warnings about a chosen backup. Pure. */
export function warningsOf({ backup, rivals = [] }: PlannedRestore, stored: readonly StoredVolume[]): string[] {
  const { id, uid, takenMs, record } = backup;
  const name = `backup ${id.slice(0, 8)}`;
  const later = stored.find((one) => one.uid === uid && !one.record && one.takenMs > takenMs);
  return [
    !record && `${name} is unverified: it has no completion record, and may lack files`,
    record?.consistency === 'live' &&
      `${name} was taken file by file while pods could write, so it may be inconsistent`,
    record?.directory && `${name} holds only the directory /${record.directory}; the rest of the volume will be empty`,
    record && later && `there is a later backup without a completion record: ${describe(later)}`,
    rivals.length > 0 &&
      `several claims have had this name. The newest backup is ${describe(backup)}; ` +
        `the other claims have the backups ${rivals.map(describe).join(', ')}`,
  ].filter(isText);
}

interface Doubt {
  readonly text: string;
  /** Whether the restore needs confirmation because of this doubt. Otherwise it is only a warning. */
  readonly holdsBack: boolean;
}

/** Why the newest backup may not be the wanted one. Pure. */
function doubtsOf(restore: PlannedRestore, stored: readonly StoredVolume[], options: ChoiceOptions): Doubt[] {
  const { backup } = restore;
  const { snapshot, cluster, sizes } = options;
  if (snapshot !== undefined) return [];
  const series = stored.filter((one) => claimKey(one) === claimKey(backup));
  const doubts: Doubt[] = [];
  const add = (text: string, holdsBack: boolean) =>
    doubts.push({ text: `the newest backup, ${describe(backup)}, ${text}`, holdsBack });
  const writerOf = ({ record }: StoredVolume) => describeCluster(record!.cluster);
  const signed = series.filter(({ record }) => record?.cluster);
  const own = signed.find((one) => cluster !== undefined && !isForeign(one, cluster));
  const other = signed.find(({ record }) => record!.cluster !== backup.record?.cluster);
  if (own && isForeign(backup, cluster))
    add(`was written by ${writerOf(backup)}. This cluster's newest is ${describe(own)}`, true);
  // If different clusters or epochs wrote the backups, warns without blocking the restore. An earlier epoch may be a
  // recovered copy that ran beside this cluster.
  else if (other && signed.includes(backup) && backup.record!.cluster !== cluster)
    add(`was written by ${writerOf(backup)}, but ${describe(other)} was written by ${writerOf(other)}`, false);
  const fuller = fullerBackup(backup, series);
  if (fuller) add(`has far less data than ${describe(fuller)}`, wasJustEmptied(backup, series));
  if (looksEmptied(restore, sizes)) add('may belong to a claim that was recreated empty', true);
  return doubts;
}

/** Warns about data that is newer than every backup of its claim, but whose record is missing or damaged. Pure. */
export function unrecordedWarnings(
  { backups, unrecorded }: Restorable,
  isWanted: (data: StoredVolume) => boolean,
): string[] {
  const series = Map.groupBy(backups, claimKey);
  return [...Map.groupBy(unrecorded.filter(isWanted), claimKey)].flatMap(([key, [data]]) => {
    if (series.get(key)?.some(({ takenMs }) => takenMs >= data!.takenMs)) return [];
    return [
      `${key}: the newest data, ${describe(data!)}, is not a complete backup: the backup is still running or was interrupted, or its ` +
        `completion record is damaged. To restore it anyway, pass --snapshot ${data!.id.slice(0, 8)} --allow-damaged`,
    ];
  });
}

/**
 * Prints the warnings, and returns the restores that may proceed. One with a blocking doubt needs confirmation at a
 * terminal, which `--yes` does not give. A dry run returns all.
 */
export async function confirmChoices(
  planned: readonly PlannedRestore[],
  stored: readonly StoredVolume[],
  options: ChoiceOptions,
): Promise<PlannedRestore[]> {
  const ask = async () => process.stdin.isTTY && !options.yes && confirmRecovery('Restore the newest backup?');
  const confirmed = [];
  for (const restore of planned) {
    const doubts = doubtsOf(restore, stored, options);
    for (const warning of [...warningsOf(restore, stored), ...doubts.map(({ text }) => text)])
      printNote(`Warning: ${restore.key}: ${warning}`);
    if (options.dryRun || !doubts.some(({ holdsBack }) => holdsBack) || (await ask())) confirmed.push(restore);
  }
  return confirmed;
}
