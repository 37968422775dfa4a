/** Masters that begin with a backup can read its Secrets: the key that closes them is found, and closes them for these masters. */
import { basename, dirname, join, resolve } from 'node:path';
import type { MasterConfig } from '../../server/config.ts';
import { adoptDataKeys, MissingKeyError, requireDataKeys } from '../../server/offline/data-keys.ts';
import type { OfflineState } from '../../server/offline/state-folder.ts';
import { CliError } from '../cli-error.ts';
import { defaultDir } from '../local-cluster/paths.ts';
import type { Progress } from '../progress.ts';

const keyName = 'pki/service-account.key';

/** `masters`: those that begin. `key`: a file that somebody names. @throws CliError that says what is missing */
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

/** The same question before anything is written. `known`: contents of key files that the masters will have. @throws CliError that says what is missing */
export function requireKeys(
  state: OfflineState,
  known: readonly string[],
  backup: string,
  key: string | undefined,
): void {
  explaining(backup, () => requireDataKeys(state, known, placesOf(backup, key)));
}

/** Where the key may be. */
function placesOf(backup: string, key: string | undefined): string[] {
  // Backups lie in `backups/` of their cluster, unless they are told otherwise.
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
