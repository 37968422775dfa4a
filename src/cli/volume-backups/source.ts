/** The repository that `list` and `restore` read: the cluster's own, or the one that `--from` names. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import {
  backupApiVersion,
  backupResources,
  isFinal,
  type RestoreSpec,
  repositorySecret,
  restoreSecretPrefix,
  type VolumeBackupPolicy,
  type VolumeTransfer,
} from '../../api/volume-backups/types.ts';
import type { S3Options, S3Settings } from '../../backup/s3/credentials.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import { caKey, passwordKey, type Repository, readRepository } from '../../backup/volumes/repository.ts';
import { foreignRepository } from '../../backup/volumes/restore-source.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { volumeBucketOf } from '../../server/backup-destination/volume-access.ts';
import type { ApiOptions } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { selectCluster } from '../reach/index.ts';
import { knownStateBucket, volumeAccessFor } from '../recovery/volume-destination.ts';
import { asCliError, readPolicy } from './read-cluster.ts';

export interface SourceOptions {
  readonly from?: string | undefined;
  readonly passwordFile?: string | undefined;
  readonly s3Endpoint?: string | undefined;
  readonly s3Region?: string | undefined;
  readonly s3Credentials?: string | undefined;
}

export interface Source {
  readonly repository: Repository;
  /** Set only with `--from`: the repository's location and credentials. `data` has the form of a Secret's data. */
  readonly foreign?: Pick<VolumeBackupPolicy['spec'], 'to' | 's3'> & { readonly data: Record<string, string> };
}

export async function chooseSource(client: HttpClient, options: SourceOptions & ApiOptions): Promise<Source> {
  const { from, passwordFile, s3Endpoint: endpoint, s3Region: region, s3Credentials: credentialsFile } = options;
  if (from === undefined) {
    if ((passwordFile ?? endpoint ?? region ?? credentialsFile) !== undefined)
      throw new CliError('--password-file and the --s3-* options require --from', { exitCode: 2 });
    return { repository: await readRepository(client).catch(asCliError) };
  }
  const access = from.startsWith('s3://')
    ? await accessFor(client, from, { endpoint, region, credentialsFile }, options)
    : undefined;
  const values = {
    [passwordKey]: passwordFile === undefined ? await ownPassword(client) : readPassword(passwordFile),
    AWS_ACCESS_KEY_ID: access?.credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: access?.credentials.secretAccessKey,
    AWS_SESSION_TOKEN: access?.credentials.sessionToken,
    [caKey]: access?.extraCa,
  };
  const data = Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) => (value ? [[key, Buffer.from(value).toString('base64')]] : [])),
  );
  const place = access ? { to: from, s3: { endpoint: access.endpoint, region: access.region } } : { to: resolve(from) };
  return { repository: foreignRepository(place, { data }), foreign: { ...place, data } };
}

async function accessFor(client: HttpClient, from: string, given: S3Options, options: ApiOptions): Promise<S3Settings> {
  const secret = await orMissing(client.get<Secret>(resources.secrets, repositorySecret));
  const saved = volumeBucketOf(await readPolicy(client), secret);
  return volumeAccessFor(from, given, saved, [saved, knownStateBucket(selectCluster(options).backup)]);
}

async function ownPassword(client: HttpClient): Promise<Buffer> {
  const password = (await orMissing(client.get<Secret>(resources.secrets, repositorySecret)))?.data?.[passwordKey];
  if (!password) throw new CliError("--from needs the repository's password: pass --password-file", { exitCode: 2 });
  return Buffer.from(password, 'base64');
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

/** Keeps another repository's credentials in a Secret for as long as the restores that `run` starts need them. */
export async function withSourceSecret<T>(
  client: HttpClient,
  { foreign }: Source,
  run: (from: RestoreSpec['from'], started: () => Promise<void>) => Promise<T>,
): Promise<T> {
  if (!foreign) return run(undefined, async () => undefined);
  const { data, ...place } = foreign;
  const { namespace } = repositorySecret;
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, generateName: restoreSecretPrefix }, data };
  const name = (await client.create<Secret>(resources.secrets, secret)).metadata!.name!;
  const users = async () =>
    (await client.list<VolumeTransfer>(backupResources.transfers)).items.filter(
      ({ spec }) => spec.restore?.from?.secret === name,
    );
  // Makes the transfers the Secret's owners, so that the garbage collector deletes it after them if the command is
  // interrupted.
  const started = async () => {
    const ownerReferences = (await users()).map(({ metadata }) => ({
      ...{ apiVersion: backupApiVersion, kind: 'VolumeTransfer', name: metadata!.name!, uid: metadata!.uid! },
    }));
    await client.patch(resources.secrets, { namespace, name }, 'merge', { metadata: { ownerReferences } });
  };
  try {
    return await run({ ...place, secret: name }, started);
  } finally {
    if ((await users()).every(isFinal)) await orMissing(client.delete(resources.secrets, { namespace, name }));
  }
}
