/**
 * The keys file holds what a cluster needs besides its state to keep its identity: the masters' shared configuration
 * and the files that it names, such as the CA and the service account key. It is JSON. `backup keys` exports it, and
 * `backup create --with-keys` writes it next to the backup as `NAME.keys`.
 */
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import {
  BackupError,
  type BackupTarget,
  openBackupSource,
  parseBackupName,
  type S3Access,
} from '../../backup/index.ts';
import { makeDirectorySync } from '../../lib/fs/durable-file.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import type { MasterConfig } from '../../server/config.ts';
import { sharedConfiguration } from '../../server/join/shared-configuration.ts';
import type { SharedFile } from '../../server/join/types.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { withLocalCopy } from '../../server/settings/local-copy.ts';
import { CliError } from '../cli-error.ts';
import { membersOfKind } from '../local-cluster/topology.ts';
import type { ReachedCluster } from '../reach/reached-cluster.ts';

const maxKeysBytes = 16 * 2 ** 20;

export interface KeysFile {
  readonly format: 1;
  readonly clusterId: string;
  /** The shared configuration. Its paths to `files` are relative. */
  readonly config: Readonly<Record<string, unknown>>;
  readonly files: readonly SharedFile[];
}

function keysName(backup: string): string {
  return backup.replace(/\.backup$/, '.keys');
}

/** @throws CliError if this host does not have the keys */
export function masterConfigOf(reached: ReachedCluster, asked = '--with-keys'): MasterConfig {
  if (reached.kind === 'machine') return reached.config;
  if (reached.kind === 'folder')
    return loadMasterConfig(reached.paths.configFile(membersOfKind(reached.cluster, 'master')[0]!.name));
  throw new CliError(`"${asked}" needs the cluster's keys, which only masters have: run the command on a master`, {
    exitCode: 2,
  });
}

/** The name under which a restore finds the keys of a cluster beside its backups. */
export function clusterKeysName(clusterId: string): string {
  return `trimast-${clusterId}.keys`;
}

/**
 * Renders the keys file, including this master's copy of the stored settings. `elsewhere` lists files that the
 * configuration names but that are not included.
 */
export function exportKeys(config: MasterConfig): { readonly text: string; readonly elsewhere: readonly string[] } {
  const { config: shared, files, elsewhere } = sharedConfiguration(withLocalCopy(config));
  const keys: KeysFile = { format: 1, clusterId: config.clusterId, config: shared, files };
  return { text: `${JSON.stringify(keys, undefined, 2)}\n`, elsewhere };
}

export function contentIn({ files }: KeysFile, path: string | undefined): string | undefined {
  const file = files.find((one) => one.path === path);
  return file && Buffer.from(file.content, 'base64').toString('utf8');
}

/** Writes the keys file next to the backup. Returns its name, and the files that the user must keep separately. */
export async function writeKeys(
  target: BackupTarget,
  backup: string,
  config: MasterConfig,
): Promise<{ readonly name: string; readonly elsewhere: readonly string[] }> {
  const { text, elsewhere } = exportKeys(config);
  const name = keysName(backup);
  await target.write(name, contentOf(text));
  return { name, elsewhere };
}

async function* contentOf(text: string): AsyncGenerator<Uint8Array> {
  yield Buffer.from(text);
}

/** Reads the keys file next to a backup, or returns undefined if there is none. @throws CliError for a damaged file */
export async function readKeys(backup: string, options: S3Access): Promise<KeysFile | undefined> {
  const clusterId = parseBackupName(basename(backup))?.clusterId;
  const places = [keysName(backup), ...(clusterId ? [`${dirname(backup)}/${clusterKeysName(clusterId)}`] : [])];
  for (const place of places.filter((one) => one !== backup)) {
    try {
      return await readKeysFile(place, options);
    } catch (error) {
      if (!(error instanceof BackupError && error.code === 'not-found')) throw error;
    }
  }
  return undefined;
}

/** @throws BackupError not-found, CliError if the file is damaged or not a keys file */
export async function readKeysFile(place: string, options: S3Access): Promise<KeysFile> {
  const unreadable = new CliError(
    `${place} cannot be read: it is damaged, or not a file from "trimast backup keys". Use another copy of the keys file`,
  );
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of await openBackupSource(place, options)) {
    bytes += chunk.length;
    if (bytes > maxKeysBytes) throw unreadable;
    chunks.push(chunk);
  }
  try {
    const keys = JSON.parse(Buffer.concat(chunks).toString('utf8')) as KeysFile;
    const hasFiles = keys.files.every(({ path, content }) => typeof path === 'string' && typeof content === 'string');
    if (keys.format === 1 && typeof keys.clusterId === 'string' && keys.config && hasFiles) return keys;
  } catch {
    // Falls through to the error below.
  }
  throw unreadable;
}

/**
 * Refuses if `folder` has keys that differ from those in the keys file. With a mix of two clusters' keys, the restored
 * cluster would reject its own certificates and tokens. @throws CliError
 */
export function refuseOtherKeys(folder: string, keys: KeysFile): void {
  const others = keys.files
    .filter(({ path }) => path.startsWith('pki/') || path.endsWith('.key'))
    .map(({ path }) => ({ file: resolve(folder, path), wanted: contentIn(keys, path) }))
    .filter(({ file, wanted }) => existsSync(file) && readFileSync(file, 'utf8') !== wanted);
  if (others.length === 0) return;
  throw new CliError(
    `this host has keys that differ from those of cluster ${keys.clusterId} in the keys file, perhaps from an ` +
      `interrupted setup: ${others.map(({ file }) => file).join(', ')}. Move these files elsewhere, and run the command again`,
  );
}

/** Writes the files below `folder`, without replacing existing ones. */
export function placeKeys(folder: string, { files }: KeysFile): void {
  for (const { path, content } of files) {
    const file = resolve(folder, path);
    if (!file.startsWith(`${folder}/`))
      throw new CliError(`the keys file contains the path ${file}, which is outside ${folder}`);
    if (existsSync(file)) continue;
    makeDirectorySync(dirname(file));
    writeAtomically(file, Buffer.from(content, 'base64').toString('utf8'), file.endsWith('.crt') ? 0o644 : 0o600);
  }
}
