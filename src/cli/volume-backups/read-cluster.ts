/** Reads the objects from which restores and moves are planned. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { backupResources, policyName, type VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { readCatalog, type StoredVolume } from '../../backup/volumes/catalog.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import type { ClusterVolumes } from '../../backup/volumes/placement.ts';
import { type Repository, readRepository } from '../../backup/volumes/repository.ts';
import { type ResticOptions, runRestic, shortTimeoutMs } from '../../backup/volumes/restic.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { CliError } from '../cli-error.ts';

export async function readClusterVolumes(client: HttpClient): Promise<ClusterVolumes> {
  const [claims, volumes, nodes, pods] = await Promise.all([
    client.list<PersistentVolumeClaim>(resources.persistentVolumeClaims),
    client.list<PersistentVolume>(resources.persistentVolumes),
    client.list<Node>(resources.nodes),
    client.list<Pod>(resources.pods),
  ]);
  return { claims: claims.items, volumes: volumes.items, nodes: nodes.items, pods: pods.items };
}

export function readPolicy(client: HttpClient): Promise<VolumeBackupPolicy | undefined> {
  return orMissing(client.get<VolumeBackupPolicy>(backupResources.policies, { name: policyName }));
}

/** Lists the backups by running restic on this host. */
export async function readBackups(client: HttpClient): Promise<StoredVolume[]> {
  return withRestic(await readRepository(client).catch(asCliError), readCatalog);
}

/** The size of the data in each backup, by ID. A backup that restic cannot measure is left out. */
export function measureBackups(repository: Repository, backups: readonly StoredVolume[]): Promise<Map<string, number>> {
  return withRestic(repository, async (options) => {
    const sizes = new Map<string, number>();
    for (const { id } of backups) {
      const args = ['stats', '--json', '--no-lock', id];
      const output = await runRestic(args, { ...options, timeoutMs: shortTimeoutMs }).catch(() => '');
      const [, bytes] = /"total_size":\s*(\d+)/.exec(output) ?? [];
      // restic succeeds and counts no files if it cannot read the snapshot.
      if (bytes !== undefined && /"total_file_count":\s*[1-9]/.test(output)) sizes.set(id, Number(bytes));
    }
    return sizes;
  });
}

export async function withRestic<T>(repository: Repository, read: (options: ResticOptions) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'trimast-restic-'));
  try {
    return await read({ repository, folder });
  } catch (error) {
    throw new CliError(`cannot read ${repository.url} from this machine: ${(error as Error).message}`);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Converts the plain errors of `src/backup/volumes`, whose messages are meant for users, to CliError. */
export function asCliError(error: unknown): never {
  throw error instanceof Error && error.constructor === Error ? new CliError(error.message) : error;
}
