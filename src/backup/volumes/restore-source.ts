/** Where a restore reads from: the cluster's own repository, or the one that its transfer names. */
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { type RestoreSpec, repositorySecret, type VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { type Repository, readRepository, repositoryOf } from './repository.ts';

type Place = Pick<VolumeBackupPolicy['spec'], 'to' | 's3'>;

export function foreignRepository({ to, s3 }: Place, secret: Secret): Repository {
  return repositoryOf({ to, s3, schedule: '', keep: { last: 1 } }, secret);
}

/** Returns the fields of a restore job that describe its source. */
export async function restoreSource(client: Pick<ApiClient, 'get'>, { from, allowDamaged }: RestoreSpec) {
  if (!from) return { repository: await readRepository(client), allowDamaged };
  const secret = await client.get<Secret>(resources.secrets, { ...repositorySecret, name: from.secret });
  return { repository: foreignRepository(from, secret), allowDamaged };
}
