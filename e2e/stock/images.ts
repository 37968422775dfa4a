/** Imports image archives into a node's containerd with `ctr`. */
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/**
 * Imports the .tar files in `folder`. Does nothing if containerd already has at least as many images as there are such
 * files.
 */
export async function importImages(socket: string, folder: string): Promise<void> {
  const ctr = (...args: string[]) => run('ctr', ['--address', socket, '--namespace', 'k8s.io', ...args]);
  const files = readdirSync(folder).filter((file) => file.endsWith('.tar'));
  const { stdout } = await ctr('images', 'list', '-q');
  if (stdout.split('\n').filter(Boolean).length >= files.length) return;
  for (const file of files) await ctr('images', 'import', join(folder, file));
}
