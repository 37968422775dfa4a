/** Takes the master role off a machine. Its node, pods, volumes and images are not touched. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync, removeDurablySync } from '../../lib/fs/durable-file.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import type { MasterConfig } from '../../server/config.ts';
import { sharedConfiguration } from '../../server/join/shared-configuration.ts';
import { settingsFileEndings } from '../../server/settings/overlay.ts';
import { clusterKeysName, exportKeys } from '../recovery/keys-file.ts';
import type { MachinePaths } from './machine-paths.ts';

/**
 * Returns the files in the configuration directory that only a master may have, above all the CA key. Files that the
 * agent's configuration also names are excluded.
 */
export function masterFiles(paths: MachinePaths, config: MasterConfig): string[] {
  const shared = sharedConfiguration(config).files.map(({ path }) => join(paths.configDir, path));
  const own = ['crt', 'key', 'identity.key', 'epoch.json', 'members.json', ...settingsFileEndings].map(
    (end) => `${config.name}.${end}`,
  );
  const names = [...own, 'ca.key', ...['admin', 'etcd-client'].flatMap((name) => [`${name}.crt`, `${name}.key`])];
  // Includes the files that a renewal or CA rotation keeps next to them, such as `ca.key.next-…`.
  const inPki = readdirSync(paths.pkiDir)
    .filter((file) => names.some((name) => file === name || file.startsWith(`${name}.`)))
    .map((file) => join(paths.pkiDir, file));
  const agent = paths.isWorker ? readFileSync(paths.agentConfig, 'utf8') : '';
  return [...shared, ...inPki, paths.frontProxyDir, paths.kubeconfig, paths.admissionFile].filter(
    (file) => !(paths.isWorker && file === paths.caFile) && !agent.includes(JSON.stringify(file)),
  );
}

export function removeFiles(files: readonly string[]): void {
  for (const file of files) removeDurablySync(file);
}

/**
 * Saves the keys of a master that may be the last one, since backups and set-aside data are useless without them.
 * Returns the file.
 */
export function keepKeys(paths: MachinePaths, config: MasterConfig): string {
  makeDirectorySync(paths.backupsDir);
  const file = join(paths.backupsDir, clusterKeysName(config.clusterId));
  const { text } = exportKeys(config);
  // Keeps a copy of a different existing keys file, which older backups may need.
  if (existsSync(file) && readFileSync(file, 'utf8') !== text)
    writeAtomically(`${file}.${Date.now()}`, readFileSync(file, 'utf8'), 0o600);
  writeAtomically(file, text, 0o600);
  return file;
}
