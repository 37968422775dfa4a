/** `trimast volume backup create|list|verify|take-over`. */
import {
  backupResources,
  policyName,
  type VolumeBackup,
  type VolumeBackupPolicy,
} from '../../api/volume-backups/types.ts';
import { isProtected } from '../../backup/volumes/backup-plan.ts';
import { readCatalog, type StoredVolume } from '../../backup/volumes/catalog.ts';
import { describeCluster, isInRepository, ownershipProblem } from '../../backup/volumes/ownership.ts';
import { localVolumes } from '../../backup/volumes/placement.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { keyOf, parseKey } from '../../client/object-cache.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { confirmRecovery } from '../recovery/confirm.ts';
import { changePrinter, printLine, printNote, watchUntil } from '../volume-backups/follow.ts';
import { listNotes, renderBackups } from '../volume-backups/list-text.ts';
import { readClusterVolumes, readPolicy, withRestic } from '../volume-backups/read-cluster.ts';
import { chooseSource, type SourceOptions } from '../volume-backups/source.ts';
import { sizeText } from '../volumes/rows.ts';

interface Selection extends ApiOptions {
  readonly allNamespaces?: boolean;
}

function selector(names: readonly string[], { allNamespaces }: Selection, own: string) {
  return ({ namespace, name = '' }: { readonly namespace?: string | undefined; readonly name?: string | undefined }) =>
    (allNamespaces === true || namespace === own) && (names.length === 0 || names.includes(name));
}

async function activePolicy(client: HttpClient): Promise<VolumeBackupPolicy> {
  const policy = await readPolicy(client);
  if (!policy || policy.spec.suspend) throw new CliError('volume backups are off: run "trimast volume backup enable"');
  return policy;
}

function requireReady({ metadata, status }: VolumeBackupPolicy): void {
  if (status?.problem && status.readyGeneration !== metadata?.generation)
    throw new CliError(`the repository cannot be used: ${status.problem}`);
}

function requireWritable(policy: VolumeBackupPolicy): void {
  requireReady(policy);
  const { problem, owner, cluster } = policy.status ?? {};
  const refusal = ownershipProblem(policy);
  if (refusal) throw new CliError(refusal);
  if (problem && owner !== cluster) throw new CliError(`the repository cannot be used: ${problem}`);
}

/** Runs `wait`, and fails if the repository becomes unwritable meanwhile, since the backups would never start. */
async function whileWritable(client: HttpClient, wait: (stop: AbortSignal) => Promise<void>): Promise<void> {
  const end = new AbortController();
  const check = (policies: readonly VolumeBackupPolicy[]) => {
    policies.forEach(requireWritable);
    return false;
  };
  await Promise.race([wait(end.signal), watchUntil(client, backupResources.policies, check, end.signal)]).finally(() =>
    end.abort(),
  );
}

export async function volumeBackupCreate(names: readonly string[], options: Selection): Promise<void> {
  await withSession(options, async ({ client, namespace }) => {
    const policy = await activePolicy(client);
    requireWritable(policy);
    const cluster = await readClusterVolumes(client);
    const [local, isSelected] = [localVolumes(cluster), selector(names, options, namespace)];
    const claims = cluster.claims.filter(
      (one) => local.has(keyOf(one)) && isProtected(one) && isSelected(one.metadata!),
    );
    const unknown = names.find((name) => !claims.some(({ metadata }) => metadata?.name === name));
    if (unknown !== undefined)
      throw new CliError(
        `"${unknown}" is not a claim with a local volume, or it is excluded from backups because it is ephemeral or annotated to be skipped`,
      );
    if (claims.length === 0) return printLine('No claims with local volumes found.');

    const open = new Set(claims.map(keyOf));
    // Waits for the VolumeBackup objects, which the leader may not have created yet.
    await watchUntil(client, backupResources.backups, (all) => open.isSubsetOf(new Set(all.map(keyOf))));
    const requestedAt = new Date().toISOString();
    for (const key of open)
      await client.patch(backupResources.backups, parseKey(key), 'merge', { spec: { requestedAt } });
    const print = changePrinter();
    const failed: string[] = [];
    const isDone = (backups: readonly VolumeBackup[]) => {
      const byKey = new Map(backups.map((backup) => [keyOf(backup), backup]));
      for (const key of open) {
        const { spec, status } = byKey.get(key) ?? {
          status: { phase: 'Failed', problem: 'its backups were turned off' },
        };
        // Compares with the current `spec.requestedAt`, so that a later request by another client also satisfies this
        // one.
        if (status?.observedRequest !== spec?.requestedAt) print(key, 'waiting for its turn');
        else if (status?.phase === 'Running') print(key, status.progress ?? 'started');
        else {
          open.delete(key);
          if (status?.phase === 'Failed') failed.push(`${key}: ${status.problem}`);
          else print(key, `backup ${status?.snapshot}, ${sizeText(status?.bytes ?? 0)}`);
        }
      }
      return open.size === 0;
    };
    await whileWritable(client, (stop) => watchUntil(client, backupResources.backups, isDone, stop));
    if (failed.length > 0) throw new CliError(`backup failed for ${failed.join('\n')}`);
  });
}

export async function volumeBackupList(
  names: readonly string[],
  options: Selection & SourceOptions & { output?: string },
): Promise<void> {
  const { output } = options;
  if (output !== undefined && output !== 'json' && output !== 'wide')
    throw new CliError(`--output ${output}: expected json or wide`, { exitCode: 2 });
  await withSession(options, async ({ client, namespace }) => {
    const backups = (await withRestic((await chooseSource(client, options)).repository, readCatalog))
      .filter(selector(names, options, namespace))
      .reverse();
    const asJson = ({ takenMs, ...backup }: StoredVolume) => ({
      ...backup,
      isVerified: backup.record !== undefined,
      takenAt: new Date(takenMs).toISOString(),
    });
    if (output === 'json') return printLine(JSON.stringify(backups.map(asJson), undefined, 2));
    if (backups.length === 0) return printLine('No backups found.');
    process.stdout.write(renderBackups(backups, output === 'wide'));
    for (const note of listNotes(backups, (await readPolicy(client))?.status?.cluster)) printNote(note);
  });
}

export async function volumeBackupVerify(names: readonly string[], options: Selection): Promise<void> {
  await withSession(options, async ({ client, namespace }) => {
    const policy = await activePolicy(client);
    requireReady(policy);
    const [local, isSelected] = [localVolumes(await readClusterVolumes(client)), selector(names, options, namespace)];
    const { items } = await client.list<VolumeBackup>(backupResources.backups);
    const chosen = items.filter(
      (one) => isSelected(one.metadata!) && local.has(keyOf(one)) && isInRepository(one, policy),
    );
    const unknown = names.find((name) => !chosen.some(({ metadata }) => metadata?.name === name));
    const seeList = 'recorded in this cluster. "trimast volume backup list -A" shows what the repository holds';
    if (unknown !== undefined)
      throw new CliError(`"${unknown}" is not a claim with a local volume and a backup that is ${seeList}`);
    if (chosen.length === 0)
      throw new CliError(`nothing to verify: no backup of a claim with a local volume is ${seeList}`);
    const open = new Set(chosen.map(keyOf));
    const verifyRequestedAt = new Date().toISOString();
    for (const key of open) {
      await client.patch(backupResources.backups, parseKey(key), 'merge', { spec: { verifyRequestedAt } });
      printLine(`${key}: waiting for a trial restore`);
    }
    const failed: string[] = [];
    await watchUntil<VolumeBackup>(client, backupResources.backups, (backups) => {
      const byKey = new Map(backups.map((backup) => [keyOf(backup), backup]));
      for (const key of open) {
        const { spec, status } = byKey.get(key) ?? {};
        if (status?.observedVerifyRequest !== spec?.verifyRequestedAt) continue;
        open.delete(key);
        // The field is missing if the VolumeBackup was deleted, or if a master of an earlier version has dropped the
        // field as unknown.
        if (spec?.verifyRequestedAt === undefined)
          failed.push(
            `${key}: the request is no longer stored, because the VolumeBackup was deleted or a master of an earlier version dropped the request`,
          );
        else if (status?.verifyProblem) failed.push(`${key}: ${status.verifyProblem}`);
        else printLine(`${key}: ${status?.verifySummary}`);
      }
      return open.size === 0;
    });
    if (failed.length > 0) throw new CliError(`the trial restore failed for ${failed.join('\n')}`);
  });
}

export async function volumeBackupTakeOver(options: ApiOptions & { readonly yes?: boolean }): Promise<void> {
  await withSession(options, async ({ client }) => {
    const { spec, status: { cluster, owner } = {} } = await activePolicy(client);
    if (cluster === undefined)
      throw new CliError("the leader's version does not support repository ownership: upgrade the masters");
    const other = owner && owner !== cluster ? describeCluster(owner) : 'Any other cluster';
    printLine(
      `${other} will stop backing up to ${spec.to}, and this cluster's backups will replace its backups of the same claims.`,
    );
    if (!options.yes && !(await confirmRecovery('Take the repository over?')))
      throw new CliError('nothing was changed');
    const takeOver = { cluster, requestedAt: new Date().toISOString() };
    const { metadata } = await client.patch(backupResources.policies, { name: policyName }, 'merge', {
      spec: { takeOver },
    });
    await watchUntil<VolumeBackupPolicy>(client, backupResources.policies, ([policy]) => {
      if (!policy || policy.spec.suspend) throw new CliError('volume backups were turned off');
      const { observedGeneration = 0, readyGeneration = 0, problem, outdatedNode, owner: now } = policy.status ?? {};
      if (observedGeneration < metadata!.generation!) return false;
      if (readyGeneration >= metadata!.generation! && now === cluster && !outdatedNode) return true;
      const why = problem ?? (outdatedNode ? `upgrade the agent of node "${outdatedNode}"` : 'try again');
      throw new CliError(`the repository was not taken over: ${why}`);
    });
    printLine('This cluster owns the repository, and backs up to it.');
  });
}
