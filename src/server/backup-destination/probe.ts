/** Tests S3 settings before volume backups depend on them. */
import { randomBytes } from 'node:crypto';
import { BackupError, openTarget } from '../../backup/index.ts';
import { isDenied } from '../../backup/s3/s3-client.ts';
import type { Bucket } from './volume-access.ts';

const repositoryIn = ({ to, s3 }: Bucket) => openTarget(`${to.replace(/\/+$/, '')}/volumes`, s3);

/**
 * Lists, writes and deletes below `volumes/`, as restic does.
 * @throws BackupError if a request fails, except for a denied delete
 */
export async function tryWriting(bucket: Bucket): Promise<void> {
  const target = repositoryIn(bucket);
  const name = `trimast-probe-${randomBytes(6).toString('hex')}`;
  await target.list();
  await target.write(name, probeContent());
  // Ignores a denied delete: such credentials can still take backups, and expiring old backups reports its own failure.
  await target.remove(name).catch((error: unknown) => (isDenied(error) ? undefined : Promise.reject(error)));
}

/**
 * Whether the bucket holds a restic repository. Read-only.
 * @throws BackupError if the bucket denies access or does not respond
 */
export async function hasRepository(bucket: Bucket): Promise<boolean> {
  try {
    for await (const _ of await repositoryIn(bucket).read('config')) break;
    return true;
  } catch (error) {
    if (error instanceof BackupError && error.code === 'not-found') return false;
    throw error;
  }
}

/**
 * Whether the credentials that nodes get can list or read the state backups. It assumes so for the same access key, and
 * assumes not for another endpoint. Without `state`, it checks whether they can list `volumes.to`. Read-only.
 * @throws BackupError if, for example, the bucket does not respond
 */
export async function reachesStateBackups(volumes: Bucket, state: Bucket = volumes): Promise<boolean> {
  if (state !== volumes && state.s3.credentials.accessKeyId === volumes.s3.credentials.accessKeyId) return true;
  if (state.s3.endpoint !== volumes.s3.endpoint) return false;
  const asNode = openTarget(state.to, { ...state.s3, credentials: volumes.s3.credentials });
  if (await isAllowed(() => asNode.list())) return true;
  const [backup] = state === volumes ? [] : await openTarget(state.to, state.s3).list();
  if (!backup) return false;
  return isAllowed(async () => {
    for await (const _ of await asNode.read(backup.name)) break;
  });
}

function isAllowed(request: () => Promise<unknown>): Promise<boolean> {
  return request().then(
    () => true,
    (error: unknown) => (isDenied(error) ? false : Promise.reject(error)),
  );
}

async function* probeContent(): AsyncGenerator<Uint8Array> {
  yield Buffer.from('A write test for volume backups. It can be deleted.\n');
}
