/** Creates the masters' system account, and runs programs as it. */
import { type Account, findMasterAccount, masterAccountName as name } from '../../lib/fs/master-account.ts';
import { findProgram } from '../host/detect-runtime.ts';
import { run, tryRun } from '../host/run.ts';

const noLogin = /\/(nologin|false)$/;

/**
 * Returns the account, creating it if needed. It is never deleted, because it owns backups that outlive the
 * installation.
 * @throws Error if the account cannot be created, has user or group ID 0, or has a login shell
 */
export async function ensureAccount(): Promise<Account> {
  if (!findMasterAccount()) await createAccount();
  const account = findMasterAccount();
  if (!account?.gid) throw new Error(`the user "${name}" must exist, with a user ID and a group ID other than 0`);
  const shell = findProgram('getent') && (await tryRun('getent', ['passwd', name])).stdout.trim().split(':')[6];
  if (shell && !noLogin.test(shell))
    throw new Error(`the user "${name}" has a login shell (${shell}), so it must not own the cluster's keys`);
  return account;
}

async function createAccount(): Promise<void> {
  const useradd = findProgram('useradd');
  if (useradd) {
    const home = ['--no-create-home', '--home-dir', '/nonexistent'];
    await run(useradd, ['--system', '--user-group', ...home, '--shell', '/usr/sbin/nologin', name]);
  } else if (findProgram('systemd-sysusers')) await run('systemd-sysusers', ['--inline', `u ${name} - - /nonexistent`]);
  else throw new Error(`cannot create the system user "${name}": neither useradd nor systemd-sysusers is installed`);
}

/**
 * Returns a command prefix that runs the remaining arguments as the account, with only these capabilities.
 * @throws Error if `setpriv` is not installed
 */
export function asAccount({ uid, gid }: Account, capabilities: readonly string[]): [string, ...string[]] {
  const setpriv = findProgram('setpriv');
  if (!setpriv) throw new Error('cannot change the user: setpriv (from util-linux) is not installed');
  const only = ['-all', ...capabilities.map((one) => `+${one}`)].join(',');
  return [
    setpriv,
    ...[`--reuid=${uid}`, `--regid=${gid}`, '--init-groups', '--no-new-privs'],
    ...[`--inh-caps=${only}`, `--ambient-caps=${only}`, `--bounding-set=${only}`, '--'],
  ];
}
