/** `trimast volume backup enable|disable|env`. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Node, Secret } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import { sharedKeysAnnotation, sharedKeysRemedy } from '../../api/volume-backups/shared-keys.ts';
import {
  backupApiVersion,
  backupResources,
  policyName,
  repositorySecret,
  type VolumeBackupPolicy,
} from '../../api/volume-backups/types.ts';
import { openTarget } from '../../backup/index.ts';
import type { S3Settings } from '../../backup/s3/credentials.ts';
import { isDenied } from '../../backup/s3/s3-client.ts';
import { readSchedule } from '../../backup/volumes/backup-plan.ts';
import { defaultMaxPauseMs, longPauseNote } from '../../backup/volumes/consistency.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import { canHoldVolumes } from '../../backup/volumes/local-volume.ts';
import { ownershipProblem } from '../../backup/volumes/ownership.ts';
import { passwordKey, readRepository } from '../../backup/volumes/repository.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { hasRepository, reachesStateBackups, tryWriting } from '../../server/backup-destination/probe.ts';
import {
  type Bucket,
  describeAccess,
  secretDataOf,
  stateAccessAnnotation,
  volumeBucketOf,
} from '../../server/backup-destination/volume-access.ts';
import type { BackupConfig } from '../../server/config.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { reachCluster } from '../reach/index.ts';
import { knownStateBucket, volumeAccessFor } from '../recovery/volume-destination.ts';
import { printLine, printNote, watchUntil } from '../volume-backups/follow.ts';
import { asCliError } from '../volume-backups/read-cluster.ts';
import { backupCreate, type PlaceOptions, s3Options, s3OptionsFor } from './backup.ts';
import { volumeBackupTakeOver } from './volume-backup.ts';

interface EnableOptions extends ApiOptions, PlaceOptions {
  readonly schedule?: string;
  readonly keep?: number;
  readonly keepDaily?: number;
  readonly keepWeekly?: number;
  readonly keepMonthly?: number;
  readonly passwordFile?: string;
  readonly limitPause?: boolean;
  readonly takeOver?: boolean;
}

type Spec = VolumeBackupPolicy['spec'];

/**
 * How long to wait for a node that can hold volumes. On a new node, the volume driver may register a moment after the
 * node is Ready.
 */
const driverWaitMs = 15_000;
const maxWriteAttempts = 5;
const policyKey = { name: policyName };
const endSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const keepsTrying = 'The settings are saved, and the cluster keeps trying.';
const strictPauseNote =
  `Writes to a volume pause for at most ${defaultMaxPauseMs / 1000} s during its backup. A backup that needs a ` +
  'longer pause, or more disk space than is free, fails and says what to set on the claim.';
const encode = (text: string) => Buffer.from(text).toString('base64');
const isBucket = (place: string | undefined): place is string => place?.startsWith('s3://') === true;

/**
 * Settings that are not given keep their values. If a new destination, key or password fails, the previous settings are
 * restored, provided that they worked.
 */
export async function volumeBackupEnable(options: EnableOptions): Promise<void> {
  const scheduled = reachCluster(options).backup;
  await withSession(options, async ({ client }) => {
    const old = await orMissing(client.get<VolumeBackupPolicy>(backupResources.policies, policyKey));
    const oldSecret = await orMissing(client.get<Secret>(resources.secrets, repositorySecret));
    const spec = planSpec(options, old, scheduled);
    const { to } = spec;
    const namesAccess = (options.to ?? options.s3Endpoint ?? options.s3Region ?? options.s3Credentials) !== undefined;
    const wasReady = old?.status?.readyGeneration !== undefined;
    const isNewAccess = namesAccess || !wasReady;
    const password = options.passwordFile === undefined ? undefined : readPassword(options.passwordFile);
    const state = knownStateBucket(scheduled);
    const saved = volumeBucketOf(old, oldSecret);
    const known = wasReady ? [saved, state] : [state, saved];
    const given = saved || state ? s3Options(options) : s3OptionsFor(to, options, scheduled);
    const s3 = isBucket(to) && isNewAccess ? volumeAccessFor(to, given, saved, known) : undefined;
    const isForeign = old?.spec.to === to && ownershipProblem(old) !== undefined;
    const sharesKeys = s3 && (await tryBucket({ to, s3 }, state, isForeign));
    const hasDriver = (nodes: readonly Node[]) => nodes.some(canHoldVolumes);
    await watchUntil<Node & TypedObject>(client, resources.nodes, hasDriver, AbortSignal.timeout(driverWaitMs));

    const changesAccess = isNewAccess || password !== undefined;
    const working = changesAccess && wasReady && old.status?.problem === undefined ? old : undefined;
    let policy: VolumeBackupPolicy;
    try {
      await writeSecret(client, (now) => secretWith(now, password, s3, state));
      policy = await open(client, old, s3 ? { ...spec, s3: { endpoint: s3.endpoint, region: s3.region } } : spec);
      const isLosingBackups = working && !ownershipProblem(working) && ownershipProblem(policy);
      if (isLosingBackups && !options.takeOver) throw new CliError(foreignRefusal(to));
      if (options.takeOver) await volumeBackupTakeOver({ ...options, yes: true });
    } catch (error) {
      if (!working || !oldSecret)
        throw error instanceof RepositoryError ? new CliError(`${error.message}\n${keepsTrying}`) : error;
      await rollBack(client, working, oldSecret);
      throw new CliError(`${(error as Error).message}\nThe previous settings are back in use.`);
    }
    if (s3) {
      const annotations = { [sharedKeysAnnotation]: sharesKeys === undefined ? null : String(sharesKeys) };
      await client.patch(backupResources.policies, policyKey, 'merge', { metadata: { annotations } });
    }
    if (sharesKeys)
      process.stderr.write(
        'Warning: nodes get these bucket keys, which also reach the state backups. Root on a node could read or ' +
          `delete those.\n${sharedKeysRemedy(to)}.\n`,
      );
    // If this cluster does not own the repository, returns before the state backup below: a restored cluster must not
    // write one next to those of the original.
    const readsOnly = options.takeOver ? undefined : ownershipProblem(policy);
    if (readsOnly !== undefined) return printNote(`Warning: the settings are saved, but ${readsOnly}`);
    printLine(`Volume backups are on (schedule: ${spec.schedule}). "trimast volume backup env" prints the password.`);
    printNote(policy.spec.limitPause ? strictPauseNote : `Note: ${longPauseNote}.`);
    if (changesAccess) await backUpPassword(options, scheduled, to, s3 ?? saved?.s3, sharesKeys === false);
  });
}

const foreignRefusal = (to: string) =>
  `the repository in ${to} belongs to another cluster. If this cluster replaces that one, add --take-over. ` +
  `To read it, use "trimast volume backup restore --from ${to}".`;

function planSpec(options: EnableOptions, old: VolumeBackupPolicy | undefined, scheduled?: BackupConfig): Spec {
  const place = options.to ?? old?.spec.to ?? (isBucket(scheduled?.to) ? scheduled.to : undefined);
  if (!place)
    throw new CliError('specify the destination with --to s3://BUCKET/PREFIX or --to DIRECTORY', { exitCode: 2 });
  const to = isBucket(place) ? place : resolve(place);
  const schedule = options.schedule ?? old?.spec.schedule ?? '24h';
  const problem = readSchedule(schedule);
  if (typeof problem === 'string') throw new CliError(problem, { exitCode: 2 });
  const { last = 7, daily, weekly, monthly } = old?.spec.keep ?? {};
  const keep = {
    last: options.keep ?? last,
    daily: options.keepDaily ?? daily,
    weekly: options.keepWeekly ?? weekly,
    monthly: options.keepMonthly ?? monthly,
  };
  if (keep.last < 1) throw new CliError('--keep must be at least 1', { exitCode: 2 });
  const s3 = to === old?.spec.to ? old.spec.s3 : undefined;
  // An existing policy gets `limitPause` only on request, because the limit could make the backups of a busy volume
  // fail.
  const limitPause = options.limitPause || !old || old.spec.limitPause;
  return {
    ...old?.spec,
    to,
    s3,
    schedule,
    keep,
    limitPause,
    suspend: undefined,
    requestedAt: new Date().toISOString(),
  };
}

/**
 * Tests the bucket from this host. Returns whether the keys also give access to the state backups, or undefined if this
 * host cannot use the bucket and the key IDs do not show it. Only a denial is fatal, since nodes may have another route
 * to the bucket.
 */
async function tryBucket(bucket: Bucket, state: Bucket | undefined, onlyReads: boolean): Promise<boolean | undefined> {
  const place = `${bucket.to} at ${bucket.s3.endpoint}`;
  try {
    await (onlyReads ? hasRepository(bucket) : tryWriting(bucket));
  } catch (cause) {
    if (isDenied(cause)) throw new CliError(`nothing was changed: cannot use ${place}`, { cause });
    printNote(
      `Warning: cannot use ${place} from this machine, so it is tested only from a node: ${(cause as Error).message}`,
    );
    return state?.s3.credentials.accessKeyId === bucket.s3.credentials.accessKeyId || undefined;
  }
  // If the check fails, assumes that the keys are shared, so that the user is warned.
  return reachesStateBackups(bucket, state).catch(() => true);
}

/** Thrown when the settings are saved, but no node has opened the repository with them. */
class RepositoryError extends Error {}

/** Saves the policy, and waits until a node has opened the repository with it. */
async function open(client: HttpClient, old: VolumeBackupPolicy | undefined, spec: Spec): Promise<VolumeBackupPolicy> {
  const created = { apiVersion: backupApiVersion, kind: 'VolumeBackupPolicy', metadata: policyKey, spec };
  let policy = await (old
    ? replaceSpec(client, spec)
    : client.create<VolumeBackupPolicy>(backupResources.policies, created));
  const generation = policy.metadata!.generation!;
  printLine(`Opening the repository in ${spec.to} from a node`);
  const interrupted = new AbortController();
  const interrupt = () => interrupted.abort();
  const isOpen = ([now]: readonly VolumeBackupPolicy[]) => {
    if (!now) throw new CliError('the VolumeBackupPolicy was deleted');
    policy = now;
    const { readyGeneration = 0, observedGeneration = 0, problem } = now.status ?? {};
    if (problem && observedGeneration >= generation) throw new RepositoryError(problem);
    return readyGeneration >= generation;
  };
  for (const signal of endSignals) process.once(signal, interrupt);
  try {
    await watchUntil(client, backupResources.policies, isOpen, interrupted.signal);
  } finally {
    for (const signal of endSignals) process.off(signal, interrupt);
  }
  if (interrupted.signal.aborted) throw new RepositoryError('interrupted before a node had opened the repository');
  return policy;
}

function replaceSpec(client: HttpClient, value: Spec): Promise<VolumeBackupPolicy> {
  return client.patch(backupResources.policies, policyKey, 'json', [{ op: 'replace', path: '/spec', value }]);
}

async function rollBack(client: HttpClient, policy: VolumeBackupPolicy, secret: Secret): Promise<void> {
  await writeSecret(client, (tried) => ({
    ...(tried ?? secret),
    data: { ...secret.data, ...passwordsWith(tried, secret.data?.[passwordKey]) },
  }));
  await replaceSpec(client, { ...policy.spec, requestedAt: new Date().toISOString() });
}

/**
 * Returns the Secret's password entries. `wanted` is in base64. A replaced password is kept under another key, because
 * backups that need it may still exist.
 */
function passwordsWith(secret: Secret | undefined, wanted: string | undefined): Record<string, string> {
  const before = secret?.data?.[passwordKey];
  const password = wanted || before || encode(randomBytes(32).toString('hex'));
  const replaced = before && before !== password ? { [`${passwordKey}_UNTIL_${Date.now()}`]: before } : {};
  return { [passwordKey]: password, ...replaced };
}

function secretWith(old: Secret | undefined, password?: string, s3?: S3Settings, state?: Bucket): Secret {
  const data = { ...old?.data, ...passwordsWith(old, password && encode(password)), ...(s3 && secretDataOf(s3)) };
  const seen = s3 && state && { [stateAccessAnnotation]: describeAccess(state.s3) };
  return {
    ...{ apiVersion: 'v1', kind: 'Secret', ...old },
    metadata: { ...repositorySecret, ...old?.metadata, annotations: { ...old?.metadata?.annotations, ...seen } },
    data: Object.fromEntries(Object.entries(data).filter((entry): entry is [string, string] => Boolean(entry[1]))),
  };
}

/** The leader also writes the Secret, so a conflict is retried. */
async function writeSecret(client: HttpClient, change: (old: Secret | undefined) => Secret): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const old = await orMissing(client.get<Secret>(resources.secrets, repositorySecret));
    try {
      await (old ? client.update(resources.secrets, change(old)) : client.create(resources.secrets, change(old)));
      return;
    } catch (error) {
      if (!isReason(error, 'Conflict') || attempt === maxWriteAttempts) throw error;
    }
  }
}

/**
 * Takes a state backup, which contains the repository password. Otherwise, losing all hosts would make the volume
 * backups unreadable. If state backups are not scheduled to a bucket and the keys are limited to volume backups
 * (`isLimited`), it only tells the user to take the backup.
 */
async function backUpPassword(
  options: EnableOptions,
  scheduled: BackupConfig | undefined,
  to: string,
  s3: S3Settings | undefined,
  isLimited: boolean,
): Promise<void> {
  const hasBucket = isBucket(scheduled?.to);
  if (!hasBucket && isLimited)
    return printLine('Run "trimast backup create", and keep that backup off the machines: it holds the password.');
  const target = hasBucket ? undefined : openTarget(to, s3);
  await backupCreate({ ...options, to: undefined, compression: 'zstd' }, target).catch(({ message }: Error) => {
    throw new CliError(
      `the state backup that saves the repository's password failed; run "trimast backup create": ${message}`,
    );
  });
  if (scheduled && !hasBucket)
    printLine(`Scheduled state backups still go to ${scheduled.to}, which must outlive the masters too.`);
}

function readPassword(file: string): string {
  try {
    const password = readFileSync(file, 'utf8').trim();
    if (password === '') throw new Error('the file is empty');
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
