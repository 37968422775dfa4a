/** Precedence, key by key: a value stored in the cluster, then the master's file, then the default. Pure. */
import { dirname, join } from 'node:path';
import type { BackupConfig, MasterConfig } from '../config.ts';
import { additionalRangeProblem } from '../pod-ranges.ts';
import { authoritiesKey, credentialsKey, formatSetting, settingKeys } from './keys.ts';
import type { SettingValues } from './types.ts';

type Json = Record<string, unknown>;

export const settingsFileEndings = ['settings.json', 's3-credentials', 's3-ca.crt'] as const;

/**
 * Returns the paths of a master's copies of the stored settings. They are beside its identity key, so they survive the
 * loss of the data disk if that key is kept on another disk.
 */
export function settingsFiles({
  name,
  dataDir,
  identityKeyFile,
}: Pick<MasterConfig, 'name' | 'dataDir' | 'identityKeyFile'>) {
  const directory = identityKeyFile === undefined ? dataDir : dirname(identityKeyFile);
  const [copy, credentials, authorities] = settingsFileEndings.map((end) => join(directory, `${name}.${end}`));
  return { copy: copy!, credentials: credentials!, authorities: authorities! };
}

export interface Overlaid {
  readonly config: MasterConfig;
  /** Describes unknown keys and invalid combinations of settings. In `config`, the affected features are turned off. */
  readonly problems: readonly string[];
}

export function overlay(base: MasterConfig, values: SettingValues): Overlaid {
  const merged = structuredClone(base) as unknown as Json;
  const files = settingsFiles(base);
  const problems: string[] = [];
  for (const [key, value] of Object.entries(values)) {
    if (key === credentialsKey) put(merged, 'backup.s3.credentialsFile', files.credentials);
    else if (key === authoritiesKey) put(merged, 'backup.s3.caFile', files.authorities);
    else if (settingKeys.includes(key)) put(merged, key, value);
    else problems.push(`this version does not know ${key}: upgrade it`);
  }
  const backup = merged.backup as Partial<BackupConfig> | undefined;
  if (backup?.schedule !== undefined && backup.to === undefined) problems.push('backup.schedule needs backup.to');
  if (backup?.to !== undefined && backup.schedule === undefined && values['backup.schedule'] !== null)
    problems.push('backup.to needs backup.schedule');
  if (backup?.schedule === undefined || backup.to === undefined) delete merged.backup;
  else {
    // As with `init`, adding a backup schedule keeps manual backups by default.
    if (!base.backup && backup.keepManual === undefined) put(merged, 'backup.keepManual', true);
    if ('backup.schedule' in values || 'backup.to' in values) put(merged, 'backup.notBefore', null);
  }
  const network = merged.network as MasterConfig['network'];
  if (network.bgp && !network.loadBalancerPools?.length) {
    problems.push('network.bgp needs network.loadBalancerPools');
    put(merged, 'network.bgp', null);
  }
  const wrongRange = additionalRangeProblem(network);
  if (wrongRange) {
    problems.push(`network.additionalPodCidrs ${wrongRange}`);
    put(merged, 'network.additionalPodCidrs', null);
  }
  return { config: merged as unknown as MasterConfig, problems };
}

/** Returns the configuration's value as text for each setting key that it sets. */
export function describeConfig(config: MasterConfig): Record<string, string> {
  const { credentialsFile, caFile } = config.backup?.s3 ?? {};
  const files: Json = { [credentialsKey]: credentialsFile, [authoritiesKey]: caFile };
  return Object.fromEntries(
    settingKeys.flatMap((key) => {
      const value =
        key in files ? files[key] : key.split('.').reduce<unknown>((at, name) => (at as Json)?.[name], config);
      return value === undefined ? [] : [[key, key in files ? `@${value}` : formatSetting(key, value)]];
    }),
  );
}

/** Returns the configured names that all masters' certificates share: `apiNames` and the virtual IP. */
export function sharedNames({ apiNames = [], network: { virtualAddress } }: MasterConfig): string[] {
  return [...apiNames, ...(virtualAddress === undefined ? [] : [virtualAddress])];
}

/** Sets a field by its dotted key. `null` removes the field. */
function put(root: Json, key: string, value: unknown): void {
  const names = key.split('.');
  const last = names.pop()!;
  let parent = root;
  for (const name of names) {
    parent[name] ??= {};
    parent = parent[name] as Json;
  }
  if (value === null) delete parent[last];
  else parent[last] = value;
}
