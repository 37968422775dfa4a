/** Checks that an upgrade can be rolled back now. It changes nothing. */
import { guardedAnnotation, guardResources } from '../../addons/helm/guard.ts';
import {
  backupResources,
  isFinal,
  policyName,
  type VolumeBackup,
  type VolumeBackupPolicy,
  type VolumeTransfer,
} from '../../api/volume-backups/types.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import { describeCluster, ownershipProblem } from '../../backup/volumes/ownership.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ApiClient } from '../../client/types.ts';
import { levels } from '../../server/cluster-version/levels.ts';
import { readTrial } from '../../server/cluster-version/read-trial.ts';
import { CliError } from '../cli-error.ts';
import { addonProblems } from './addon-problems.ts';
import { note } from './note.ts';
import { levelOf, oldestMaster, type Survey } from './survey.ts';

const previousRelease = { fromVersion: '0.2.0', fromLevel: levels.kubernetes137 };

/**
 * Returns the version to roll back to.
 * @throws CliError if the upgrade is final, or the earlier version would misread something
 * @throws ApiError if something cannot be read
 */
export async function checkRollback(client: ApiClient, survey: Survey, warn = note): Promise<string> {
  const record = await readTrial(client);
  const { fromVersion, fromLevel } = record ?? originWithoutTrial(survey);
  if (record?.isFinalizing || levelOf(survey) > fromLevel)
    throw new CliError(
      `no upgrade is on trial that can be rolled back: it was finalized, so the cluster uses formats that ${fromVersion} cannot read. To go back, restore the backup from before the upgrade, which discards all later writes`,
    );
  if (fromLevel >= levels.version03) return fromVersion;
  const problems = [
    ...(await repositoryProblems(client)),
    ...(await volumeProblems(client)),
    ...(await addonProblems(client, record !== undefined)),
  ];
  if (!record)
    warn(
      `warning: no trial held new features back. Stop using the cluster settings and the live volume backups that ${fromVersion} lacks. Its earlier release, with Kubernetes 1.35, may refuse the data: see the changelog`,
    );
  await warnOfGuards(client, warn);
  if (problems.length > 0) throw new CliError(`do not roll back yet: ${problems.join('; ')}`);
  return fromVersion;
}

function originWithoutTrial(survey: Survey): { fromVersion: string; fromLevel: number } {
  const oldest = oldestMaster(survey);
  if (!oldest) throw new CliError('the check is incomplete: no master answers');
  const isPartial = survey.masters.some(({ version }) => version !== oldest.version);
  if (!isPartial && oldest.knownLevel > previousRelease.fromLevel) return previousRelease;
  return { fromVersion: oldest.version, fromLevel: oldest.knownLevel };
}

/** The guards are a security measure, so a trial creates them too. Version 0.2.0 never removes one. */
async function warnOfGuards(client: ApiClient, warn: (text: string) => void): Promise<void> {
  const { items } = await client.list(guardResources[0]!);
  const names = items.flatMap(({ metadata }) => (metadata?.annotations?.[guardedAnnotation] ? [metadata.name] : []));
  const kinds = guardResources.map(({ resource }) => resource).join(',');
  if (names.length > 0)
    warn(
      `warning: admission policies reserve the Secrets of Helm releases for cluster-admin, and the earlier version leaves them even when their chart is deleted. To remove them after the rollback, run "kubectl delete ${kinds} ${names.join(' ')}"`,
    );
}

/** Version 0.2.0 knows neither damage nor owners, so it resumes the expiry that this version holds. */
async function repositoryProblems(client: ApiClient): Promise<string[]> {
  const policy = await orMissing(client.get<VolumeBackupPolicy>(backupResources.policies, { name: policyName }));
  if (!policy || policy.spec.suspend) return [];
  const { damage, cluster, owner, isInherited } = policy.status ?? {};
  const subject = 'the earlier version would expire backups in the volume repository, which';
  const disable = 'run "trimast volume backup disable", and do not enable it there with the earlier version';
  const takeOver = `If this cluster replaces that one, run "trimast volume backup take-over". Otherwise ${disable}`;
  const isForeign = owner ? owner !== cluster : ownershipProblem(policy) !== undefined;
  return [
    damage && `${subject} is damaged (${damage}). See "Repair" in the volume backup reference, or ${disable}`,
    isForeign && `${subject} belongs to ${owner ? describeCluster(owner) : 'another cluster'}. ${takeOver}`,
    !isForeign && isInherited && `${subject} was inherited from the cluster before a recovery. ${takeOver}`,
  ].filter((problem): problem is string => Boolean(problem));
}

/** Version 0.2.0 takes the data of an unfinished backup for a backup, and drops the new options of a restore. */
async function volumeProblems(client: ApiClient): Promise<string[]> {
  const backups = (await orMissing(client.list<VolumeBackup>(backupResources.backups)))?.items ?? [];
  const transfers = (await orMissing(client.list<VolumeTransfer>(backupResources.transfers)))?.items ?? [];
  const inPhase = (phase: string) => backups.filter(({ status }) => status?.phase === phase).map(keyOf);
  return [
    ...inPhase('Running').map((claim) => `claim ${claim} is being backed up, so wait for that`),
    ...inPhase('Failed').map(
      (claim) =>
        `the last backup of claim ${claim} failed, and the earlier version could expire good backups for its remains, so fix it or run "trimast volume backup disable"`,
    ),
    ...transfers
      .filter((one) => one.spec.restore && !isFinal(one))
      .map((one) => `the restore ${keyOf(one)} is running, so wait for that`),
  ];
}
