/** The system account that masters run as, and a helper that preserves its access when root writes files. */
import { fchmodSync, fchownSync, fstatSync, lstatSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { tryProgramSync } from '../process/run-program.ts';

export const masterAccountName = 'trimast';
/** The lookup may go to a directory server. */
const lookupTimeoutMs = 5 * 60_000;

export interface Account {
  readonly uid: number;
  readonly gid: number;
}

/** Returns undefined if `id` does not find the account on this host, or if its uid is 0. */
export function findMasterAccount(): Account | undefined {
  const id = (option: string) =>
    Number.parseInt(tryProgramSync('id', [option, masterAccountName], lookupTimeoutMs) ?? '', 10);
  const uid = id('-u');
  return uid > 0 ? { uid, gid: id('-g') } : undefined;
}

/**
 * Call this before root renames the open file `descriptor` to `path`. The master account keeps its access to a replaced
 * file, and owns a new file in one of its directories. Other files remain owned by root.
 */
export function keepMasterAccess(descriptor: number, path: string): void {
  if (process.getuid?.() !== 0) return;
  const present = lstatSync(path, { throwIfNoEntry: false });
  const owners = [present?.uid ?? 0, statSync(dirname(path)).uid];
  if (!present?.gid && owners.every((uid) => uid === 0)) return;
  const account = findMasterAccount();
  if (!account) return;
  if (owners.includes(account.uid)) fchownSync(descriptor, account.uid, account.gid);
  else if (present?.gid === account.gid) {
    fchownSync(descriptor, 0, account.gid);
    fchmodSync(descriptor, (fstatSync(descriptor).mode & 0o777) | 0o040);
  }
}
