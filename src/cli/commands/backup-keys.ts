/** `trimast backup keys FILE`: exports what a restore needs beside a backup. */
import { writeFileSync } from 'node:fs';
import { CliError } from '../cli-error.ts';
import { type ClusterOptions, reachCluster } from '../reach/index.ts';
import { exportKeys, masterConfigOf } from '../recovery/keys-file.ts';

export async function backupKeys(file: string, options: ClusterOptions): Promise<void> {
  const { text, elsewhere } = exportKeys(masterConfigOf(reachCluster(options), 'backup keys'));
  for (const path of elsewhere) process.stderr.write(`Not included, so keep a copy of it too: ${path}\n`);
  if (file === '-') return void process.stdout.write(text);
  try {
    // An existing file may hold the only keys of older backups.
    writeFileSync(file, text, { flag: 'wx', mode: 0o600, flush: true });
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'EEXIST')
      throw new CliError(`${file} exists and was left alone: choose another name, or remove it first`);
    throw new CliError(`cannot write ${file}`, { cause });
  }
  process.stdout.write(
    `Wrote ${file}. Move it off this host: it grants full control of the cluster and decrypts every backup.\n` +
      'Export it again after you rotate the CA, edit master.json or change the backup settings.\n',
  );
}
