/**
 * `trimast backup create|list|verify`. A backup is the state of a running cluster in one file, which is kept in a
 * directory or in S3-compatible storage.
 */
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import {
  type BackupTarget,
  type Compression,
  openBackupSource,
  openTarget,
  parseBackupName,
  type S3Options,
  verifyBackup,
} from '../../backup/index.ts';
import { statedS3Options } from '../../backup/s3/credentials.ts';
import { givesKeys, isSameBucket, namedCaFile } from '../../backup/s3/merge-settings.ts';
import { withSnapshot } from '../../server/cluster/snapshot-source.ts';
import { writeBackup } from '../../server/cluster/write-backup.ts';
import type { BackupConfig } from '../../server/config.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { withLocalCopy } from '../../server/settings/local-copy.ts';
import { CliError } from '../cli-error.ts';
import { requestedRelease } from '../compat/release.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { clusterExists } from '../local-cluster/cluster-file.ts';
import { clusterPaths, type DirOption } from '../local-cluster/open-cluster.ts';
import { Progress } from '../progress.ts';
import { callMaster } from '../reach/call-master.ts';
import { type ReachedCluster, reachCluster } from '../reach/index.ts';
import { renderTable } from '../render-table.ts';

export interface PlaceOptions extends DirOption {
  readonly to?: string | undefined;
  readonly s3Endpoint?: string | undefined;
  readonly s3Region?: string | undefined;
  readonly s3Credentials?: string | undefined;
}

export function s3Options({ s3Endpoint, s3Region, s3Credentials }: PlaceOptions): S3Options {
  return { endpoint: s3Endpoint, region: s3Region, credentialsFile: s3Credentials };
}

/**
 * Returns the S3 options for `place`. For the schedule's bucket, the schedule's endpoint, region, CA and keys are the
 * defaults.
 */
export function s3OptionsFor(
  place: string,
  options: PlaceOptions,
  schedule: BackupConfig | undefined,
  env: NodeJS.ProcessEnv = process.env,
): S3Options {
  const given = s3Options(options);
  if (!schedule?.s3 || !isSameBucket(place, schedule.to)) return given;
  // Unless the user gives an endpoint or keys (a credentials file or AWS_ACCESS_KEY_ID), other AWS variables in the
  // environment are ignored.
  const namesOther = (given.endpoint ?? given.credentialsFile ?? env.AWS_ACCESS_KEY_ID) !== undefined;
  if (!namesOther) return { ...schedule.s3, region: given.region ?? schedule.s3.region };
  const { credentialsFile } = schedule.s3;
  // Reads the schedule's credentials file only if it exists, so that new keys work after that file is lost.
  const saved = credentialsFile && existsSync(credentialsFile) ? statedS3Options(schedule.s3, {}) : schedule.s3;
  const { endpoint = saved.endpoint, region = saved.region, caFile: stated } = statedS3Options(given, env);
  const caFile =
    endpoint === saved.endpoint ? (namedCaFile(given) ?? saved.caFile ?? stated) : (stated ?? saved.caFile);
  return { endpoint, region, caFile, credentialsFile: givesKeys(given, env) ? given.credentialsFile : credentialsFile };
}

/** Returns the target from `--to`, else from the cluster's schedule, else the cluster's default backup directory. */
function place(options: PlaceOptions, reach: () => Pick<ReachedCluster, 'backup' | 'backupsDir'>): BackupTarget {
  if (options.to !== undefined) return openTarget(options.to, accessTo(options.to, options));
  const { backup, backupsDir } = reach();
  const given = s3Options(options);
  if (!backup) return openTarget(backupsDir, given);
  // Without --to, only the --s3 options override the schedule's settings. AWS variables in the environment do not.
  const overrides = Object.values(given).some((value) => value !== undefined);
  return openTarget(backup.to, overrides ? s3OptionsFor(backup.to, options, backup, {}) : backup.s3);
}

/** Returns S3 options without requiring a cluster. On a master, its backup settings provide defaults. */
function accessTo(place: string, options: PlaceOptions): S3Options {
  const { isMaster, masterConfig } = new MachinePaths();
  const usesMaster = place.startsWith('s3://') && isMaster && options.dir === undefined;
  return s3OptionsFor(place, options, usesMaster ? withLocalCopy(loadMasterConfig(masterConfig)).backup : undefined);
}

/**
 * Returns the cluster's backup schedule and default backup directory. After `down --purge`, which keeps the backups, it
 * returns only the directory.
 */
function whereBackupsWere(options: PlaceOptions): Pick<ReachedCluster, 'backup' | 'backupsDir'> {
  const paths = clusterPaths(options);
  const isGone = options.kubeconfig === undefined && !clusterExists(paths) && existsSync(paths.backupsDir);
  return isGone ? { backup: undefined, backupsDir: paths.backupsDir } : reachCluster(options);
}

const compressions: readonly Compression[] = ['none', 'gzip', 'zstd'];

export async function backupCreate(
  options: PlaceOptions & { compression: string; withKeys?: boolean | undefined },
  into?: BackupTarget,
): Promise<void> {
  const compression = compressions.find((one) => one === options.compression);
  if (!compression) {
    throw new CliError(`--compression ${options.compression}: expected one of ${compressions.join(', ')}`, {
      exitCode: 2,
    });
  }
  const release = requestedRelease();
  const progress = new Progress();
  const reached = reachCluster(options);
  const target = into ?? place(options, () => reached);
  const keys = options.withKeys ? await import('../recovery/keys-file.ts') : undefined;
  const config = keys?.masterConfigOf(reached);
  await callMaster(reached, 'follower', async (client, master) => {
    const { name, manifest, trailer } = await withSnapshot(client, (snapshot) =>
      writeBackup(target, snapshot, compression),
    );
    progress.line(
      `Backup ${name}\n  from ${master.name}, revision ${manifest.revision}, epoch ${manifest.epoch}\n` +
        `  ${trailer.rawBytes} bytes, ${trailer.storedBytes} stored (${compression}), SHA-256 ${trailer.sha256}\n` +
        `  in ${target.description}, after ${progress.seconds()} s`,
    );
    const advice =
      'It holds no volume data, and a restore needs the keys too: export them once with "trimast backup keys FILE".';
    if (!keys || !config) return release ? void process.stderr.write(`${advice}\n`) : progress.line(advice);
    const written = await keys.writeKeys(target, name, config);
    progress.line(`Keys ${written.name}\n  who has this file can take over the cluster: keep it as you keep passwords`);
    for (const file of written.elsewhere) progress.line(`  not in it, for it lies elsewhere: ${file}`);
  });
}

export async function backupList(options: PlaceOptions & { output?: string | undefined }): Promise<void> {
  const target = place(options, () => whereBackupsWere(options));
  const rows = (await target.list()).flatMap(({ name, bytes }) => {
    const parsed = parseBackupName(name);
    return parsed ? [{ ...parsed, bytes }] : [];
  });
  rows.sort((a, b) => a.takenAt.localeCompare(b.takenAt));
  if (options.output === 'json') {
    process.stdout.write(`${JSON.stringify({ place: target.description, backups: rows }, undefined, 2)}\n`);
    return;
  }
  if (rows.length === 0) {
    process.stdout.write(`No backups in ${target.description}.\n`);
    return;
  }
  const cells = rows.map(({ name, clusterId, revision, takenAt, bytes }) => [
    name,
    clusterId,
    String(revision),
    takenAt,
    String(bytes),
  ]);
  process.stdout.write(renderTable([['NAME', 'CLUSTER', 'REVISION', 'TAKEN', 'BYTES'], ...cells]));
}

export async function backupVerify(file: string, options: PlaceOptions): Promise<void> {
  const source = await openBackupSource(file, accessTo(file, options));
  const { manifest, trailer } = await verifyBackup(basename(file), source);
  process.stdout.write(
    `${basename(file)} is whole: cluster ${manifest.clusterId}, epoch ${manifest.epoch}, revision ${manifest.revision}, ` +
      `taken ${manifest.takenAt} by version ${manifest.version}; ${trailer.chunks} chunks, ${trailer.rawBytes} bytes, SHA-256 ${trailer.sha256}\n`,
  );
}
