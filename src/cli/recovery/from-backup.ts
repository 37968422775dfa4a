/** What a new cluster takes from a backup when `trimast init --from-backup FILE` makes its first master. */
import { basename } from 'node:path';
import type { MasterConfig } from '../../server/config.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { beginAlone } from '../../server/offline/begin-alone.ts';
import { laterEpoch } from '../../server/offline/later-than-all.ts';
import { serviceCidrOf } from '../../server/offline/state-facts.ts';
import { readBackup } from '../commands/backup-restore.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import type { Progress } from '../progress.ts';
import { adoptKeys, requireKeys } from './adopt-keys.ts';
import { type KeysFile, placeKeys, readKeys } from './keys-file.ts';

export interface FromBackup {
  /** With the keys of the old cluster it is that cluster; else the new one has an id of its own. */
  readonly clusterId: string | undefined;
  /** Addresses of Services stand in the state, so their range stays. */
  readonly serviceCidr: string | undefined;
  /** What the old masters had in common, with paths relative to the configuration; empty without their keys. */
  readonly config: Partial<MasterConfig>;
  /** Puts the old keys where new ones would be made. */
  placeKeys(folder: string): void;
  /** The configuration is written, nothing runs. Returns the epoch that it has from now on. */
  begin(paths: MachinePaths, progress: Progress): Promise<number>;
}

/**
 * Of S3 by the environment (AWS_...). Reads all of it, so that a damaged one changes nothing. `key`: a file with the key for its Secrets.
 * @throws CliError when that key is nowhere
 */
export async function readFromBackup(file: string, key: string | undefined, progress: Progress): Promise<FromBackup> {
  const { manifest, state } = await readBackup(file, {});
  progress.done(`read ${basename(file)}: cluster ${manifest.clusterId}, revision ${manifest.revision}`);
  const keys = await readKeys(file, {});
  requireKeys(state, keys ? keysForSecrets(keys) : [], file, key);
  progress.done(
    keys
      ? 'its keys lie beside it: certificates, kubeconfigs and tokens of the old cluster stay good'
      : 'no keys lie beside it: the cluster gets new ones, and workers and kubeconfigs of the old one are not let in',
  );
  return {
    clusterId: keys?.clusterId,
    serviceCidr: serviceCidrOf(state),
    config: (keys?.config ?? {}) as Partial<MasterConfig>,
    placeKeys: (folder) => keys && placeKeys(folder, keys),
    async begin(paths, steps) {
      const config = loadMasterConfig(paths.masterConfig);
      const epoch = config.clusterId === manifest.clusterId ? laterEpoch(Date.now(), manifest.epoch) : 1;
      adoptKeys(state, config, file, key, steps);
      const { revision } = await beginAlone({ configFile: paths.masterConfig, config, state, epoch });
      steps.done(`${config.name} begins with the backup's state, at revision ${revision}`);
      return epoch;
    },
  };
}

/** Contents of those that the configuration names. */
function keysForSecrets({ config, files }: KeysFile): string[] {
  const { serviceAccountKeyFile, apiServer } = config as Partial<MasterConfig>;
  const names = [serviceAccountKeyFile, apiServer?.encryption?.keyFile];
  return files
    .filter(({ path }) => names.includes(path))
    .map(({ content }) => Buffer.from(content, 'base64').toString('utf8'));
}
