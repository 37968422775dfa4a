/** `trimast volume backup create|list`. */
import {
  backupResources,
  policyName,
  type VolumeBackup,
  type VolumeBackupPolicy,
} from '../../api/volume-backups/types.ts';
import { isProtected } from '../../backup/volumes/backup-plan.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import { localVolumes } from '../../backup/volumes/placement.ts';
import { keyOf, parseKey } from '../../client/object-cache.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { renderTable } from '../render-table.ts';
import { changePrinter, printLine, watchUntil } from '../volume-backups/follow.ts';
import { readBackups, readClusterVolumes } from '../volume-backups/read-cluster.ts';
import { sizeText } from '../volumes/rows.ts';

interface Selection extends ApiOptions {
  readonly allNamespaces?: boolean;
}

function selector(names: readonly string[], { allNamespaces }: Selection, own: string) {
  return ({ namespace, name = '' }: { readonly namespace?: string | undefined; readonly name?: string | undefined }) =>
    (allNamespaces === true || namespace === own) && (names.length === 0 || names.includes(name));
}

export async function volumeBackupCreate(names: readonly string[], options: Selection): Promise<void> {
  await withSession(options, async ({ client, namespace }) => {
    const policy = await orMissing(client.get<VolumeBackupPolicy>(backupResources.policies, { name: policyName }));
    if (!policy || policy.spec.suspend)
      throw new CliError('volume backups are off: run "trimast volume backup enable"');
    if (policy.status?.problem && policy.status.readyGeneration !== policy.metadata?.generation)
      throw new CliError(`the repository cannot be used: ${policy.status.problem}`);
    const cluster = await readClusterVolumes(client);
    const [local, isSelected] = [localVolumes(cluster), selector(names, options, namespace)];
    const claims = cluster.claims.filter(
      (one) => local.has(keyOf(one)) && isProtected(one) && isSelected(one.metadata!),
    );
    const unknown = names.find((name) => !claims.some(({ metadata }) => metadata?.name === name));
    if (unknown !== undefined) throw new CliError(`"${unknown}" is not a claim with a local volume, or it is skipped`);
    if (claims.length === 0) return printLine('No claims with local volumes found.');

    const open = new Set(claims.map(keyOf));
    // The leader may be about to create them.
    await watchUntil(client, backupResources.backups, (all) => open.isSubsetOf(new Set(all.map(keyOf))));
    const requestedAt = new Date().toISOString();
    for (const key of open)
      await client.patch(backupResources.backups, parseKey(key), 'merge', { spec: { requestedAt } });
    const print = changePrinter();
    const failed: string[] = [];
    await watchUntil<VolumeBackup>(client, backupResources.backups, (backups) => {
      const byKey = new Map(backups.map((backup) => [keyOf(backup), backup]));
      for (const key of open) {
        const { spec, status } = byKey.get(key) ?? {
          status: { phase: 'Failed', problem: 'its backups were turned off' },
        };
        // A later request of somebody else serves this one, too.
        if (status?.observedRequest !== spec?.requestedAt) print(key, 'waiting for its turn');
        else if (status?.phase === 'Running') print(key, status.progress ?? 'started');
        else {
          open.delete(key);
          if (status?.phase === 'Failed') failed.push(`${key}: ${status.problem}`);
          else print(key, `backup ${status?.snapshot}, ${sizeText(status?.bytes ?? 0)}`);
        }
      }
      return open.size === 0;
    });
    if (failed.length > 0) throw new CliError(`backup failed for ${failed.join('\n')}`);
  });
}

export async function volumeBackupList(
  names: readonly string[],
  options: Selection & { output?: string },
): Promise<void> {
  if (options.output !== undefined && options.output !== 'json')
    throw new CliError(`--output ${options.output}: expected json`, { exitCode: 2 });
  await withSession(options, async ({ client, namespace }) => {
    const backups = (await readBackups(client))
      .filter(selector(names, options, namespace))
      .reverse()
      .map(({ takenMs, ...backup }) => ({ ...backup, takenAt: new Date(takenMs).toISOString() }));
    if (options.output) return printLine(JSON.stringify(backups, undefined, 2));
    if (backups.length === 0) return printLine('No backups found.');
    const rows = backups.map((one) => [
      ...[one.id.slice(0, 8), one.namespace, one.name, one.takenAt, sizeText(one.bytes), one.uid.slice(0, 8)],
    ]);
    process.stdout.write(renderTable([['ID', 'NAMESPACE', 'CLAIM', 'TAKEN', 'CAPACITY', 'CLAIM UID'], ...rows]));
  });
}
