/**
 * Gives a master's files to its account, and back to root. It runs as root before every start, so files that root has
 * written meanwhile, in a restore or by hand, belong to the master again.
 *
 * The account owns its data, `pki/`, the kubeconfig, and the directories for backups and the audit log. It can read
 * `master.json` but not change it, and can create nothing in the configuration directory, because root acts on the
 * files there. Links inside the account's directories are never followed.
 */
import {
  chmodSync,
  chownSync,
  existsSync,
  lchownSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
} from 'node:fs';
import { chmod, chown, lchown, mkdir, readdir, stat } from 'node:fs/promises';
import { dirname, join, parse } from 'node:path';
import { makeDirectorySync } from '../../lib/fs/durable-file.ts';
import { type Account, findMasterAccount } from '../../lib/fs/master-account.ts';
import { canonical } from '../host/program-paths.ts';
import { run } from '../host/run.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import type { MasterNeeds } from './needs.ts';

const root: Account = { uid: 0, gid: 0 };
const isWithin = (path: string, directory: string) => `${path}/`.startsWith(`${directory}/`);

/** Grants the files without which the master cannot start. @throws Error */
export async function grantOwnFiles(paths: MachinePaths, needs: MasterNeeds, account: Account): Promise<void> {
  const { dataDir } = needs;
  if ([paths.agentData, paths.configDir].some((other) => isWithin(canonical(other), canonical(dataDir))))
    throw new Error(
      `dataDir ${dataDir} contains the agent's data directory or the configuration directory, but must hold only the master's data`,
    );
  makeDirectorySync(dataDir);
  for (const directory of [dataDir, paths.pkiDir]) await chownTree(directory, account);
  if (existsSync(paths.kubeconfig)) lchownSync(paths.kubeconfig, account.uid, account.gid);
  if (existsSync(paths.stateDir)) openToGroup(paths.stateDir, account, 0o010);
  openToGroup(paths.configDir, account, 0o050);
  for (const file of needs.files) {
    if (!isWithin(file, paths.configDir) || isWithin(file, paths.pkiDir) || !existsSync(file)) continue;
    // Skips a link that leads out of the configuration directory: its target, such as the system's CA bundle, may have
    // other readers.
    if (isWithin(realpathSync(file), realpathSync(paths.configDir))) openToGroup(file, account, 0o040);
    for (let above = dirname(file); above !== paths.configDir; above = dirname(above))
      openToGroup(above, account, 0o050);
  }
}

/**
 * Gives the compile cache directory to the account. The cache only speeds up a start, so errors, as from a read-only
 * /var/cache, are ignored.
 */
export function grantCompileCache({ masterCompileCache: cache }: MachinePaths, { uid, gid }: Account): void {
  try {
    mkdirSync(cache, { recursive: true, mode: 0o700 });
    for (const above of [dirname(cache), dirname(dirname(cache))]) chmodSync(above, 0o755);
    chownSync(cache, uid, gid);
  } catch {
    // Without the cache, the master compiles its code at each start.
  }
}

/** Grants the directories for backups and the audit log. They may be on an unresponsive network file system. */
export async function grantOutputDirectories(paths: MachinePaths, needs: MasterNeeds, account: Account): Promise<void> {
  const { auditLog, backupDirectory, dataDir } = needs;
  const isOwn = (path: string) => isWithin(path, dataDir) || isWithin(path, paths.pkiDir);
  if (auditLog !== undefined && !isOwn(auditLog)) {
    const directory = dirname(auditLog);
    if (isWithin(directory, paths.logsDir)) {
      makeDirectorySync(paths.logsDir);
      openToGroup(paths.logsDir, account, 0o010);
    }
    const isLog = (name: string) => name.startsWith(parse(auditLog).name);
    if (await takeDirectory(paths, directory, isLog, account))
      for (const name of (await readdir(directory)).filter(isLog))
        await lchown(join(directory, name), account.uid, account.gid);
  }
  // Without a schedule the default backup directory is granted, because the master still lists it for `doctor`.
  const backups = backupDirectory ?? (existsSync(paths.backupsDir) ? paths.backupsDir : undefined);
  if (backups !== undefined && !isOwn(backups))
    await takeDirectory(paths, backups, (name) => backups === paths.backupsDir || name.startsWith('trimast-'), account);
}

/**
 * Gives a directory to the account only if root owns it, it is not world-writable, and it holds only expected entries.
 * Another owner may be another master on a shared file system. Returns whether the account owns the directory
 * afterwards.
 */
async function takeDirectory(
  paths: MachinePaths,
  directory: string,
  isExpected: (name: string) => boolean,
  { uid, gid }: Account,
): Promise<boolean> {
  if ([paths.configDir, paths.stateDir, paths.logsDir].includes(directory)) return false;
  const firstMade = await mkdir(directory, { recursive: true, mode: 0o700 });
  for (let above = dirname(directory); firstMade && isWithin(above, firstMade); above = dirname(above))
    await chmod(above, 0o755);
  const present = await stat(directory);
  if (present.uid === uid) return true;
  const isShared = present.uid !== 0 || (present.mode & 0o002) !== 0;
  if (isShared || !(await readdir(directory)).every((name) => name === 'lost+found' || isExpected(name))) return false;
  await chown(directory, uid, gid);
  return true;
}

/**
 * Makes root the owner of the master's files again. Directories outside Trimast's own keep their owner, because other
 * masters may share them.
 */
export async function returnFilesToRoot(paths: MachinePaths, dataDir = paths.masterData): Promise<void> {
  const account = findMasterAccount();
  if (!account) return;
  const logs = existsSync(paths.logsDir) ? readdirSync(paths.logsDir).map((name) => join(paths.logsDir, name)) : [];
  for (const path of [dataDir, paths.pkiDir, paths.kubeconfig, paths.backupsDir, ...logs])
    if (statSync(path, { throwIfNoEntry: false })?.uid === account.uid) await chownTree(path, root);
  const close = (path: string, withContent: boolean): void => {
    const present = statSync(path, { throwIfNoEntry: false });
    if (present?.gid !== account.gid) return;
    chownSync(path, present.uid, root.gid);
    chmodSync(path, present.mode & 0o707);
    if (!withContent || !present.isDirectory()) return;
    for (const entry of readdirSync(path, { withFileTypes: true }))
      if (!entry.isSymbolicLink()) close(join(path, entry.name), true);
  };
  rmSync(paths.masterCompileCache, { recursive: true, force: true });
  close(paths.configDir, true);
  close(paths.stateDir, false);
  close(paths.logsDir, false);
}

/** Uses chown(1), which walks by file descriptors, so that a directory cannot be swapped for a link during the walk. */
async function chownTree(path: string, { uid, gid }: Account): Promise<void> {
  await run('chown', ['-hR', `${uid}:${gid}`, realpathSync(path)]);
}

function openToGroup(path: string, { gid }: Account, bits: number): void {
  const { uid, mode } = statSync(path);
  chownSync(path, uid, gid);
  chmodSync(path, (mode & 0o707) | bits);
}
