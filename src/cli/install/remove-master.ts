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
 * The files in the configuration directory that only a master may have, above all the CA key. A file that the agent's
 * configuration names too is not among them.
 */
export function masterFiles(paths: MachinePaths, config: MasterConfig): string[] {
  const shared = sharedConfiguration(config).files.map(({ path }) => join(paths.configDir, path));
  const own = ['crt', 'key', 'identity.key', 'epoch.json', 'members.json', ...settingsFileEndings].map(
    (end) => `${config.name}.${end}`,
  );
  const names = [...own, 'ca.key', ...['admin', 'etcd-client'].flatMap((name) => [`${name}.crt`, `${name}.key`])];
  // With what a renewal or a CA rotation keeps beside them, such as `ca.key.next-…`.
  const inPki = readdirSync(paths.pkiDir)
    .filter((file) => names.some((name) => file === name || file.startsWith(`${name}.`)))
    .map((file) => join(paths.pkiDir, file));
  const agent = paths.isWorker ? readFileSync(paths.agentConfig, 'utf8') : '';
  return [...shared, ...inPki, paths.frontProxyDir, paths.kubeconfig].filter(
    (file) => !(paths.isWorker && file === paths.caFile) && !agent.includes(JSON.stringify(file)),
  );
}

export function removeFiles(files: readonly string[]): void {
  for (const file of files) removeDurablySync(file);
}

/** For a master that may be the last: backups and set-aside data are useless without its keys. Returns the file. */
export function keepKeys(paths: MachinePaths, config: MasterConfig): string {
  makeDirectorySync(paths.backupsDir);
  const file = join(paths.backupsDir, clusterKeysName(config.clusterId));
  const { text } = exportKeys(config);
  // Older backups may need the keys that are there.
  if (existsSync(file) && readFileSync(file, 'utf8') !== text)
    writeAtomically(`${file}.${Date.now()}`, readFileSync(file, 'utf8'), 0o600);
  writeAtomically(file, text, 0o600);
  return file;
}
