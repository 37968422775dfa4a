/** `trimast backup keys FILE`: exports the keys and settings that a restore needs in addition to a backup. */
import { writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { EncryptionService } from '../../gen/trimast/encryption/v1/encryption_pb.ts';
import { syncPathSync } from '../../lib/fs/durable-file.ts';
import { wrappingKeyIdsOf } from '../../server/offline/data-keys.ts';
import { CliError } from '../cli-error.ts';
import { callMaster } from '../reach/call-master.ts';
import { type ClusterOptions, type ReachedCluster, reachCluster } from '../reach/index.ts';
import { exportKeys, masterConfigOf } from '../recovery/keys-file.ts';

const recordTimeoutMs = 10_000;

export async function backupKeys(file: string, options: ClusterOptions): Promise<void> {
  const reached = reachCluster(options);
  const config = masterConfigOf(reached, 'backup keys');
  const { text, elsewhere } = exportKeys(config);
  const { serviceAccountKeyFile, apiServer } = config;
  const keyIds = wrappingKeyIdsOf({ serviceAccountKeyFile, keyFile: apiServer?.encryption?.keyFile });
  for (const path of elsewhere)
    process.stderr.write(`The export does not include this file, so keep a separate copy: ${path}\n`);
  if (file === '-') process.stdout.write(text);
  else writeKeysFile(file, text);
  await recordExport(reached, keyIds);
}

/**
 * Tells the leader which keys were exported. A failure is only a warning, because the keys are often exported from a
 * cluster that is down.
 */
async function recordExport(reached: ReachedCluster, wrappingKeyIds: string[]): Promise<void> {
  const { recordKeysExport } = EncryptionService.method;
  try {
    await callMaster(reached, 'leader', (client) =>
      client.unary(recordKeysExport, { wrappingKeyIds }, { deadline: Date.now() + recordTimeoutMs }),
    );
  } catch {
    process.stderr.write(
      'This export could not be recorded in the cluster, so "trimast status" cannot tell whether these keys decrypt new backups.\n',
    );
  }
}

function writeKeysFile(file: string, text: string): void {
  try {
    // Never overwrites an existing file, which may hold the only keys of older backups.
    writeFileSync(file, text, { flag: 'wx', mode: 0o600, flush: true });
    syncPathSync(dirname(file));
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'EEXIST')
      throw new CliError(`${file} exists and was not overwritten: choose another name, or remove it first`);
    throw new CliError(`cannot write ${file}`, { cause });
  }
  process.stdout.write(
    `Wrote ${file}. Move it off this host: it grants full control of the cluster and decrypts every backup.\n` +
      'Export it again after you rotate the CA, change an encryption key, edit master.json or change the backup settings.\n',
  );
}
