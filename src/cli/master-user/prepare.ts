/**
 * Prepares files as root before a master starts under its account, and checks that the account has the access it needs.
 */
import { dirname } from 'node:path';
import { sleep } from '../../lib/async/sleep.ts';
import { type Account, masterAccountName } from '../../lib/fs/master-account.ts';
import { describeError } from '../cli-error.ts';
import { launcher, mainScript } from '../host/program-paths.ts';
import { tryRun } from '../host/run.ts';
import { hasSystemd } from '../install/end-program.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import { sharedCacheVariable } from '../install/systemd-units.ts';
import { asAccount, ensureAccount } from './account.ts';
import type { MasterNeeds } from './needs.ts';
import { grantCompileCache, grantOutputDirectories, grantOwnFiles } from './ownership.ts';

/**
 * The time limit for granting the backup and audit log directories. An unresponsive one must not keep a master from
 * starting.
 */
const outputTimeoutMs = 5_000;
const probeTimeoutMs = 60_000;

export interface Prepared {
  readonly account: Account;
  /** Why backups or the audit log may fail. */
  readonly warning: string | undefined;
}

/** @throws Error if the master cannot start as its account */
export async function prepareFiles(paths: MachinePaths, needs: MasterNeeds): Promise<Prepared> {
  const account = await ensureAccount();
  await grantOwnFiles(paths, needs, account);
  grantCompileCache(paths, account);
  const warning = await Promise.race([
    grantOutputDirectories(paths, needs, account).then(() => undefined, describeError),
    sleep(outputTimeoutMs, { ref: false }).then(() => 'preparing the directory for backups or the audit log timed out'),
  ]);
  return { account, warning };
}

/**
 * Prepares the files, then tests as the account that it has the access that the master needs. Returns the problems, or
 * an empty list if the master can run as that account.
 */
export async function accountProblems(paths: MachinePaths, needs: MasterNeeds): Promise<string[]> {
  try {
    const { account } = await prepareFiles(paths, needs);
    const [setpriv, ...options] = asAccount(account, needs.capabilities);
    const attempt = (...command: string[]) => tryRun(setpriv, [...options, ...command], '', probeTimeoutMs);
    const change = await attempt('true');
    if (change.exitCode !== 0)
      return [`root cannot switch to the user "${masterAccountName}" on this host: ${change.stderr.trim()}`];
    const { dataDir, keyDirectories, backupDirectory, auditLog, sockets, files } = needs;
    const written = [dataDir, ...keyDirectories, backupDirectory, auditLog && dirname(auditLog), ...sockets];
    const problems: string[] = [];
    for (const [test, verb, list] of [
      ['-w', 'write to', written.filter((path) => path !== undefined)],
      ['-r', 'read', files],
    ] as const) {
      const script = `for path; do test ${test} "$path" || echo "$path"; done`;
      const { stdout, exitCode, stderr } = await attempt('sh', '-c', script, 'sh', ...list);
      if (exitCode !== 0)
        problems.push(
          `the access of the user "${masterAccountName}" to ${list.join(', ')} could not be checked: ${stderr.trim()}`,
        );
      for (const path of stdout.split('\n').filter(Boolean))
        problems.push(`the user "${masterAccountName}" cannot ${verb} ${path}`);
    }
    const program = hasSystemd()
      ? ['env', '-u', 'HOME', sharedCacheVariable, launcher]
      : [process.execPath, ...process.execArgv, mainScript];
    if ((await attempt('env', '-C', '/', ...program, 'version')).exitCode !== 0)
      problems.push(`the user "${masterAccountName}" cannot run ${launcher} with ${process.execPath}`);
    return problems;
  } catch (error) {
    return [describeError(error)];
  }
}
