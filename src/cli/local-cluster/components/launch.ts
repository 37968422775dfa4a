/** Starts a member as a detached process, in its network namespace if it has one, with its output going to its log. */

import { closeSync, openSync, statSync } from 'node:fs';
import { makeDirectorySync, renameDurablySync } from '../../../lib/fs/durable-file.ts';
import { startDaemon } from '../../../lib/process/start-program.ts';
import {
  allocatorEnvironment,
  type RuntimeProfile,
  runtimeEnvironment,
  runtimeFlags,
} from '../../../lib/runtime-tuning/runtime-flags.ts';
import { namespacePath } from '../../host/namespaces.ts';
import { writePidFile } from '../../host/pid-file.ts';
import { findProcesses, inspectProcess, type ProcessIdentity } from '../../host/processes.ts';
import { programOf } from '../../host/program-command.ts';
import { mainScript } from '../../host/program-paths.ts';
import type { ClusterPaths } from '../paths.ts';
import type { Member } from '../topology.ts';

/** A log larger than this becomes `MEMBER.log.1` at the member's next start. */
const rotateBytes = 16 * 1024 * 1024;

export const workerOptions = runtimeFlags('agent');
export const programEnvironment = allocatorEnvironment;

function profileOf(kind: Exclude<Member['kind'], 'containerd'>, { worker }: Member): RuntimeProfile {
  return kind === 'agent' && worker === undefined ? 'hollow' : kind;
}

/** `program` is the script to run. It defaults to the CLI's main script. */
export function memberCommand(
  member: Member,
  paths: ClusterPaths,
  program = mainScript,
): [command: string, ...args: string[]] {
  if (member.kind === 'containerd') return ['containerd', '--config', paths.configFile(member.name, 'toml')];
  const config = ['--config', paths.configFile(member.name)];
  const options = runtimeFlags(profileOf(member.kind, member));
  return [process.execPath, ...process.execArgv, ...options, program, member.kind, ...config];
}

/**
 * Finds a member's process that has no PID file, because the command that started it was killed before writing one. It
 * is recognized by the configuration path in its arguments.
 */
export function findUnrecorded(member: Member, paths: ClusterPaths): ProcessIdentity | undefined {
  const command = memberCommand(member, paths);
  const config = command.at(-1)!;
  return findProcesses((args) => args.includes(config) && (args.includes(member.kind) || args[0] === command[0]))[0];
}

/** @throws Error when the process cannot be started. The caller must check that it keeps running. */
export async function launch(
  member: Member,
  paths: ClusterPaths,
  environment: Readonly<Record<string, string>> = {},
): Promise<ProcessIdentity> {
  for (const dir of [paths.logsDir, paths.runDir]) makeDirectorySync(dir);
  const logFile = paths.logFile(member.name);
  rotate(logFile);
  const log = openSync(logFile, 'a', 0o600);
  try {
    const command = memberCommand(member, paths, await programOf(member.kind, member.name));
    // Uses nsenter, because `ip netns exec` would also create a mount namespace, which would hide a sandbox's mounts
    // from other processes.
    const [program, ...args] = member.namespace
      ? ['nsenter', `--net=${namespacePath(member.namespace)}`, ...command]
      : command;
    const env = {
      ...process.env,
      ...(member.kind !== 'containerd' && runtimeEnvironment(profileOf(member.kind, member))),
      ...environment,
    };
    const pid = await startDaemon(program!, args, { cwd: paths.dir, env, log }).catch((cause: Error) => {
      throw new Error(`start ${member.name}: ${cause.message}`, { cause });
    });
    const identity = inspectProcess(pid);
    if (!identity) throw new Error(`cannot start ${member.name}: its process exited at once`);
    writePidFile(paths.runDir, member.name, identity);
    return identity;
  } finally {
    closeSync(log);
  }
}

function rotate(logFile: string): void {
  const size = statSync(logFile, { throwIfNoEntry: false })?.size ?? 0;
  if (size > rotateBytes) renameDurablySync(logFile, `${logFile}.1`);
}
