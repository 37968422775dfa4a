/**
 * A master that runs under its own account starts only if it can read and write its data directory and its own key
 * files. Otherwise an unreadable log would look like a lost disk, and an unreadable epoch file like the first epoch.
 */
import { accessSync, constants, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { MasterConfig } from './config.ts';

/** Deeper than any directory of a master. The limit also stops symlink loops. */
const maxDepth = 6;

/** @throws Error that names the first inaccessible file */
export function requireOwnFiles({ user, name, dataDir, tls }: MasterConfig): void {
  if (user === undefined || user === 'root') return;
  const keyDirectory = dirname(tls.certFile);
  requireAccess(dataDir, maxDepth);
  requireAccess(keyDirectory, 0);
  for (const file of readdirSync(keyDirectory))
    if (file.startsWith(`${name}.`)) requireAccess(join(keyDirectory, file), 0);
}

function requireAccess(path: string, depth: number): void {
  try {
    accessSync(path, constants.R_OK | constants.W_OK);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EACCES') return;
    throw new Error(
      `this master did not start because it lacks read or write access to ${path}: make the master's user the owner, or run "trimast master-user root"`,
      { cause },
    );
  }
  if (depth === 0 || !statSync(path, { throwIfNoEntry: false })?.isDirectory()) return;
  for (const name of readdirSync(path)) if (name !== 'lost+found') requireAccess(join(path, name), depth - 1);
}
