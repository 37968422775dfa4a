/**
 * Lets masters that start from a backup read its Secrets. It finds the key that wraps the backup's data keys, and
 * rewraps them for these masters if necessary.
 */
import { basename, dirname, join, resolve } from 'node:path';
import type { MasterConfig } from '../../server/config.ts';
import { adoptDataKeys, MissingKeyError, requireDataKeys } from '../../server/offline/data-keys.ts';
import type { OfflineState } from '../../server/offline/state-folder.ts';
import { CliError } from '../cli-error.ts';
import { defaultDir } from '../local-cluster/paths.ts';
import type { Progress } from '../progress.ts';

const keyName = 'pki/service-account.key';

/**
 * `masters` is the configuration of the restored masters, and `key` an optional key file from the user. @throws
 * CliError that says what is missing
 */
export function adoptKeys(
  state: OfflineState,
  masters: Pick<MasterConfig, 'serviceAccountKeyFile' | 'apiServer'>,
  backup: string,
  key: string | undefined,
  progress: Progress,
): void {
  const { serviceAccountKeyFile, apiServer } = masters;
  explaining(backup, () => {
    const files = { serviceAccountKeyFile, keyFile: apiServer?.encryption?.keyFile };
    const found = adoptDataKeys(state, files, placesOf(backup, key));
    if (found !== undefined) progress.done(`found the key for its Secrets in ${found}`);
  });
}

/**
 * Checks that the key is available, before anything is written. `known` holds the contents of the key files that the
 * masters will have. @throws CliError that says what is missing
 */
export function requireKeys(
  state: OfflineState,
  known: readonly string[],
  backup: string,
  key: string | undefined,
): void {
  explaining(backup, () => requireDataKeys(state, known, placesOf(backup, key)));
}

/** Returns the files that may hold the key. */
function placesOf(backup: string, key: string | undefined): string[] {
  // By default, backups are stored in `backups/` in their cluster's directory.
  const clusters = [dirname(dirname(resolve(backup))), process.env.TRIMAST_DIR, defaultDir, '/etc/trimast'];
  const known = clusters.flatMap((dir) => (dir ? [join(resolve(dir), keyName)] : []));
  const beside = join(dirname(resolve(backup)), basename(keyName));
  return [...(key === undefined ? [] : [resolve(key)]), beside, ...known];
}

function explaining(backup: string, action: () => void): void {
  try {
    action();
  } catch (cause) {
    if (!(cause instanceof MissingKeyError)) throw cause;
    throw new CliError(`${basename(backup)}: ${cause.message}`, { cause });
  }
}
