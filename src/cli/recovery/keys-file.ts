/**
 * What a cluster needs beside its state to be the same one again: the configuration that its masters share, and the files that it names, which are the CA, the
 * key of service-account tokens and all others. `backup create --with-keys` writes it beside the backup, as `NAME.keys` (JSON).
 */
import { existsSync, mkdirSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { BackupError, type BackupTarget, openBackupSource, type S3Options } from '../../backup/index.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import type { MasterConfig } from '../../server/config.ts';
import { sharedConfiguration } from '../../server/join/shared-configuration.ts';
import type { SharedFile } from '../../server/join/types.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { CliError } from '../cli-error.ts';
import { membersOfKind } from '../local-cluster/topology.ts';
import type { ReachedCluster } from '../reach/reached-cluster.ts';

export interface KeysFile {
  readonly format: 1;
  readonly clusterId: string;
  /** Paths of `files` are relative. */
  readonly config: Readonly<Record<string, unknown>>;
  readonly files: readonly SharedFile[];
}

function keysName(backup: string): string {
  return backup.replace(/\.backup$/, '.keys');
}

/** @throws CliError where the keys are not at hand */
export function masterConfigOf(reached: ReachedCluster): MasterConfig {
  if (reached.kind === 'machine') return reached.config;
  if (reached.kind === 'folder')
    return loadMasterConfig(reached.paths.configFile(membersOfKind(reached.cluster, 'master')[0]!.name));
  throw new CliError('--with-keys: only masters have the keys: run the command on one of them', { exitCode: 2 });
}

/** Returns its name, and files that somebody has to keep by himself. */
export async function writeKeys(
  target: BackupTarget,
  backup: string,
  config: MasterConfig,
): Promise<{ readonly name: string; readonly elsewhere: readonly string[] }> {
  const { config: shared, files, elsewhere } = sharedConfiguration(config);
  const keys: KeysFile = { format: 1, clusterId: config.clusterId, config: shared, files };
  const name = keysName(backup);
  await target.write(name, contentOf(keys));
  return { name, elsewhere };
}

async function* contentOf(keys: KeysFile): AsyncGenerator<Uint8Array> {
  yield Buffer.from(`${JSON.stringify(keys, undefined, 2)}\n`);
}

/** What lies beside a backup; undefined: nothing. @throws CliError for a file that is damaged */
export async function readKeys(backup: string, options: S3Options): Promise<KeysFile | undefined> {
  const place = keysName(backup);
  if (place === backup) return undefined;
  const chunks: Uint8Array[] = [];
  try {
    for await (const chunk of await openBackupSource(place, options)) chunks.push(chunk);
  } catch (error) {
    if (error instanceof BackupError && error.code === 'not-found') return undefined;
    throw error;
  }
  try {
    const keys = JSON.parse(Buffer.concat(chunks).toString('utf8')) as KeysFile;
    if (keys.format === 1) return keys;
  } catch {
    // Told below.
  }
  throw new CliError(`${place} cannot be read: take another copy, or move it away to go on with new keys`);
}

/** Below `folder`; what is there stays. */
export function placeKeys(folder: string, { files }: KeysFile): void {
  for (const { path, content } of files) {
    const file = resolve(folder, path);
    if (!file.startsWith(`${folder}/`))
      throw new CliError(`the file of keys names ${file}, which is outside of ${folder}`);
    if (existsSync(file)) continue;
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeAtomically(file, Buffer.from(content, 'base64').toString('utf8'), file.endsWith('.crt') ? 0o644 : 0o600);
  }
}
