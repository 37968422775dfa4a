/**
 * The first step of `trimast master`, before its code is loaded. A master with `"user": "trimast"` that is started as
 * root, by `trimast run` or by hand, prepares its files and replaces itself with a process of that account.
 */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { masterAccountName } from '../../lib/fs/master-account.ts';
import { CliError, describeError } from '../cli-error.ts';
import { hasSources, sourceHash } from '../dashboard/page-sources.ts';
import { run } from '../host/run.ts';
import { hasSystemd } from '../install/end-program.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { asAccount } from './account.ts';
import { type MasterNeeds, needsOf, readUnchecked } from './needs.ts';
import { prepareFiles } from './prepare.ts';

/**
 * The environment variable that records what the master needed when its supervisor started it, and hence what root has
 * prepared. It survives an in-place restart, but not a restart by the supervisor.
 */
const preparedVariable = 'TRIMAST_PREPARED_FOR';
/** The exit code `EX_TEMPFAIL` of sysexits.h. */
const restartExitCode = 75;
const sysNiceBit = 1n << 23n;

const say = (text: string) => process.stderr.write(`trimast: ${text}\n`);

export async function enterMasterUser(configFile: string): Promise<void> {
  const needs = needsOfAccount(resolve(configFile));
  if (!needs) return;
  if (process.getuid?.() !== 0) return restartIfUnprepared(needs);
  const paths = new MachinePaths();
  if (needs.configFile !== paths.masterConfig)
    throw new CliError(
      `${configFile}: root can apply the "user" field only in ${paths.masterConfig}; start this master as that user, not as root`,
    );
  let command: [string, ...string[]];
  try {
    const { account, warning } = await prepareFiles(paths, needs);
    if (warning !== undefined) say(warning);
    command = asAccount(account, [...needs.capabilities, ...(mayRaisePriority() ? ['sys_nice'] : [])]);
    await run(command[0], [...command.slice(1), 'true']);
  } catch (error) {
    // Changing the user can fail, for example in a new container on the old volumes. The master continues as root,
    // because the cluster needs it.
    say(`this master runs as root, not as "${masterAccountName}": ${describeError(error)}`);
    return;
  }
  const self = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const environment = { ...process.env, NODE_COMPILE_CACHE: paths.masterCompileCache };
  process.execve!(command[0], [...command, ...self], environment as Record<string, string>);
}

function needsOfAccount(configFile: string): MasterNeeds | undefined {
  try {
    const config = readUnchecked(configFile);
    return config.user === masterAccountName ? needsOf(config, configFile) : undefined;
  } catch {
    // The master's own validation reports the error in the file.
    return undefined;
  }
}

/**
 * Exits if the master's directories, capabilities or dashboard sources have changed since its supervisor started it.
 * Only root can prepare these, and an in-place restart does not run as root.
 */
function restartIfUnprepared({ dataDir, backupDirectory, auditLog, capabilities }: MasterNeeds): void {
  const dashboard = hasSystemd() && hasSources() ? sourceHash() : undefined;
  const wanted = JSON.stringify([dataDir, backupDirectory, auditLog, capabilities, dashboard]);
  process.env[preparedVariable] ??= wanted;
  if (process.env[preparedVariable] === wanted) return;
  say(
    'this master is exiting so that its supervisor restarts it: only root can prepare its new configuration or version',
  );
  process.exit(restartExitCode);
}

/** Whether this process has CAP_SYS_NICE, which the Raft thread uses. Containers usually lack it. */
function mayRaisePriority(): boolean {
  const [, mask = '0'] = /^CapEff:\s*(\w+)/m.exec(readFileSync('/proc/self/status', 'latin1')) ?? [];
  return (BigInt(`0x${mask}`) & sysNiceBit) !== 0n;
}
