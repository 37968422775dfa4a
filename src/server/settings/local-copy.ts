/**
 * Each master keeps a copy of the stored settings in files, for the commands that must work while it is stopped, such
 * as `backup restore`. A running master reads the settings from the replicated record. Of these files, it uses only the
 * S3 credentials and CAs.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { readConfigObject } from '../../lib/config/read-config.ts';
import { writeDurably } from '../../lib/tls/pair-files.ts';
import type { MasterConfig } from '../config.ts';
import { authoritiesKey, credentialsKey } from './keys.ts';
import { overlay, settingsFiles } from './overlay.ts';
import type { SettingValues } from './types.ts';

/**
 * If `values` names a Secret but `credentials` is undefined, as after a failed read, an existing credentials file is
 * kept.
 * @throws Error if a file cannot be written
 */
export function writeLocalCopy(base: MasterConfig, values: SettingValues, credentials: string | undefined): void {
  const files = settingsFiles(base);
  const named = [base.backup?.s3?.credentialsFile, base.backup?.s3?.caFile];
  const keep = (file: string, content: string | undefined) => {
    // Removes the file unless master.json refers to it, which can be the case if master.json was restored from a keys
    // file.
    if (content === undefined) return named.includes(file) || rmSync(file, { force: true });
    return (existsSync(file) && readFileSync(file, 'utf8') === content) || writeDurably(file, content, 0o600);
  };
  if (credentials !== undefined || !(credentialsKey in values)) keep(files.credentials, credentials);
  keep(files.authorities, values[authoritiesKey] as string | undefined);
  const isEmpty = Object.keys(values).length === 0;
  keep(files.copy, isEmpty ? undefined : `${JSON.stringify({ clusterId: base.clusterId, values })}\n`);
}

/**
 * Returns `base` with the local copy of the stored settings applied. A missing copy, or one from another cluster, is
 * ignored.
 * @throws ConfigError if the copy is damaged
 */
export function withLocalCopy(base: MasterConfig): MasterConfig {
  const { copy } = settingsFiles(base);
  if (!existsSync(copy)) return base;
  const { clusterId, values } = readConfigObject(copy);
  return clusterId === base.clusterId ? overlay(base, (values ?? {}) as SettingValues).config : base;
}
