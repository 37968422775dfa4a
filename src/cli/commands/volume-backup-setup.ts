/** `trimast volume backup enable|disable|env`. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Node, Secret } from '../../api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import {
  backupApiVersion,
  backupResources,
  policyName,
  repositorySecret,
  type VolumeBackupPolicy,
} from '../../api/volume-backups/types.ts';
import { resolveS3Settings, type S3Settings } from '../../backup/s3/credentials.ts';
import { readSchedule } from '../../backup/volumes/backup-plan.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import { canHoldVolumes } from '../../backup/volumes/local-volume.ts';
import { caKey, passwordKey, readRepository } from '../../backup/volumes/repository.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { reachCluster } from '../reach/index.ts';
import { printLine, watchUntil } from '../volume-backups/follow.ts';
import { asCliError } from '../volume-backups/read-cluster.ts';
import { backupCreate, type PlaceOptions, s3OptionsFor } from './backup.ts';

interface EnableOptions extends ApiOptions, PlaceOptions {
  readonly schedule?: string;
  readonly keep?: number;
  readonly keepDaily?: number;
  readonly keepWeekly?: number;
  readonly keepMonthly?: number;
  readonly passwordFile?: string;
}

/** On a new node, the volume driver registers a moment after the node is Ready. */
const driverWaitMs = 15_000;
const policyKey = { name: policyName };
const isBucket = (place: string | undefined): place is string => place?.startsWith('s3://') === true;

/** Settings that are not given stay as they are. */
export async function volumeBackupEnable(options: EnableOptions): Promise<void> {
  const scheduled = reachCluster(options).backup;
  await withSession(options, async ({ client }) => {
    const old = await orMissing(client.get<VolumeBackupPolicy>(backupResources.policies, policyKey));
    const place = options.to ?? old?.spec.to ?? (isBucket(scheduled?.to) ? scheduled.to : undefined);
    if (!place) throw new CliError('name the place with --to s3://BUCKET/PREFIX or --to DIRECTORY', { exitCode: 2 });
    const to = isBucket(place) ? place : resolve(place);
    const schedule = options.schedule ?? old?.spec.schedule ?? '24h';
    const problem = readSchedule(schedule);
    if (typeof problem === 'string') throw new CliError(problem, { exitCode: 2 });
    const namesAccess = (options.to ?? options.s3Endpoint ?? options.s3Region ?? options.s3Credentials) !== undefined;
    const isNewAccess = namesAccess || old?.status?.readyGeneration === undefined;
    const known = to === old?.spec.to ? old.spec.s3 : undefined;
    const given = s3OptionsFor(to, options, scheduled);
    const access = { ...given, endpoint: given.endpoint ?? known?.endpoint, region: given.region ?? known?.region };
    const s3 = isBucket(to) && isNewAccess ? resolveS3Settings(access) : undefined;
    const { last = 7, daily, weekly, monthly } = old?.spec.keep ?? {};
    const policy: VolumeBackupPolicy = {
      ...{ apiVersion: backupApiVersion, kind: 'VolumeBackupPolicy', metadata: policyKey },
      spec: {
        ...{ to, schedule, requestedAt: new Date().toISOString() },
        s3: s3 ? { endpoint: s3.endpoint, region: s3.region } : known,
        keep: {
          last: options.keep ?? last,
          daily: options.keepDaily ?? daily,
          weekly: options.keepWeekly ?? weekly,
          monthly: options.keepMonthly ?? monthly,
        },
      },
    };
    if (policy.spec.keep.last < 1) throw new CliError('--keep: at least 1', { exitCode: 2 });
    const hasDriver = (nodes: readonly Node[]) => nodes.some(canHoldVolumes);
    await watchUntil<Node & TypedObject>(client, resources.nodes, hasDriver, AbortSignal.timeout(driverWaitMs));
    await writeSecret(client, s3, options.passwordFile);
    const { metadata } = old
      ? await client.patch(backupResources.policies, policyKey, 'json', [
          { op: 'replace', path: '/spec', value: policy.spec },
        ])
      : await client.create(backupResources.policies, policy);
    printLine(`Opening the repository in ${to} from a node`);
    await watchUntil<VolumeBackupPolicy>(client, backupResources.policies, ([now]) => {
      const { readyGeneration = 0, observedGeneration = 0, problem: why } = now?.status ?? {};
      if (!now) throw new CliError('the policy was deleted');
      if (why && observedGeneration >= metadata!.generation!)
        throw new CliError(`${why}\nThe settings are saved, and the cluster keeps trying.`);
      return readyGeneration >= metadata!.generation!;
    });
    printLine(`Volume backups are on (schedule: ${schedule}). "trimast volume backup env" prints the password.`);
    if (!isNewAccess && options.passwordFile === undefined) return;
    // Until the password is in a state backup off the machines, losing them would lose the volume backups too.
    const stateTo = isBucket(scheduled?.to) ? {} : { to, s3Endpoint: s3?.endpoint, s3Region: s3?.region };
    await backupCreate({ ...options, to: undefined, ...stateTo, compression: 'zstd' }).catch(({ message }: Error) => {
      throw new CliError(`no state backup has the repository's password yet; run "trimast backup create": ${message}`);
    });
    if (scheduled && !isBucket(scheduled.to))
      printLine(`Scheduled state backups still go to ${scheduled.to}, which must outlive the masters too.`);
  });
}

/** A password is never discarded: the backups that it opens may still exist. */
async function writeSecret(client: HttpClient, s3: S3Settings | undefined, passwordFile?: string): Promise<void> {
  const old = await orMissing(client.get<Secret>(resources.secrets, repositorySecret));
  const encode = (value: string | Buffer | undefined) => value && Buffer.from(value).toString('base64');
  const before = old?.data?.[passwordKey];
  const password =
    passwordFile === undefined ? before || encode(randomBytes(32).toString('hex')) : encode(readPassword(passwordFile));
  const data = Object.entries({
    ...old?.data,
    [passwordKey]: password,
    ...(before && before !== password && { [`${passwordKey}_UNTIL_${Date.now()}`]: before }),
    ...(s3 && {
      AWS_ACCESS_KEY_ID: encode(s3.credentials.accessKeyId),
      AWS_SECRET_ACCESS_KEY: encode(s3.credentials.secretAccessKey),
      AWS_SESSION_TOKEN: encode(s3.credentials.sessionToken),
      [caKey]: encode(s3.extraCa),
    }),
  }).filter((entry): entry is [string, string] => Boolean(entry[1]));
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: repositorySecret,
    ...old,
    data: Object.fromEntries(data),
  };
  await (old ? client.update(resources.secrets, secret) : client.create(resources.secrets, secret));
}

function readPassword(file: string): string {
  try {
    const password = readFileSync(file, 'utf8').trim();
    if (password === '') throw new Error('it is empty');
    return password;
  } catch (error) {
    throw new CliError(`--password-file ${file}: ${(error as Error).message}`, { exitCode: 2 });
  }
}

export async function volumeBackupDisable(options: ApiOptions): Promise<void> {
  await withSession(options, async ({ client }) => {
    await orMissing(client.patch(backupResources.policies, policyKey, 'merge', { spec: { suspend: true } }));
    printLine('Volume backups are off. Existing backups stay, and can be restored.');
  });
}

export async function volumeBackupEnv(options: ApiOptions): Promise<void> {
  const { url, env, ca } = await withSession(options, ({ client }) => readRepository(client)).catch(asCliError);
  for (const [name, value] of Object.entries({ RESTIC_REPOSITORY: url, ...env }))
    printLine(`export ${name}='${value.replaceAll("'", `'\\''`)}'`);
  if (ca !== undefined) printLine("# The server has its own CA: pass it with restic's --cacert.");
}
