/**
 * Supervises a host's services where there is no systemd. Every service with a configuration and no pause file is
 * started, and restarted when it exits. Services left by a killed supervisor are adopted. Pods are children of
 * containerd's shims, so they survive an exit of the supervisor or of a service.
 */
import { closeSync, copyFileSync, existsSync, mkdirSync, openSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { nextBackoffMs } from '../../lib/async/backoff.ts';
import { runPeriodically } from '../../lib/async/run-periodically.ts';
import { startDaemon } from '../../lib/process/start-program.ts';
import { runtimeEnvironment } from '../../lib/runtime-tuning/runtime-flags.ts';
import { CliError } from '../cli-error.ts';
import { removePidFile, runningProcess, writePidFile } from '../host/pid-file.ts';
import { inspectProcess } from '../host/processes.ts';
import { programCommand } from '../host/program-command.ts';
import { endProgram, supervisorName } from './end-program.ts';
import type { MachinePaths } from './machine-paths.ts';
import { type ServiceName, serviceNames } from './systemd-units.ts';

const lookMs = 200;
const firstPauseMs = 1_000;
const longestPauseMs = 15_000;
/** A service that ran for this long started successfully, so its backoff is reset. */
const settledMs = 60_000;
const rotateBytes = 64 * 2 ** 20;

export function configOf(paths: MachinePaths, service: ServiceName): string {
  return { containerd: paths.containerdConfig, master: paths.masterConfig, agent: paths.agentConfig }[service];
}

/** Returns the marker file that keeps a configured service stopped. */
export function pauseFileOf(paths: MachinePaths, service: ServiceName): string {
  return join(paths.runDir, `${service}.ended`);
}

export function logOf(paths: MachinePaths, service: ServiceName | typeof supervisorName): string {
  return join(paths.logsDir, `${service}.log`);
}

interface Attempt {
  startedMs: number;
  pauseMs: number;
}

/** Runs until `signal` aborts, then stops all services, the agent first. */
export async function supervise(
  paths: MachinePaths,
  signal: AbortSignal,
  report: (line: string) => void,
): Promise<void> {
  mkdirSync(paths.logsDir, { recursive: true, mode: 0o700 });
  mkdirSync(paths.runDir, { recursive: true, mode: 0o711 });
  const other = runningProcess(paths.runDir, supervisorName);
  if (other && other.pid !== process.pid)
    throw new CliError(`process ${other.pid} already supervises the services of this machine`);
  writePidFile(paths.runDir, supervisorName, inspectProcess(process.pid)!);
  const attempts = new Map<ServiceName, Attempt>();
  await runPeriodically({ intervalMs: lookMs, signal }, async () => {
    for (const service of serviceNames) {
      const running = runningProcess(paths.runDir, service);
      if (!existsSync(configOf(paths, service)) || existsSync(pauseFileOf(paths, service))) {
        if (running) await endProgram(paths, service);
      } else if (running) keepLogShort(logOf(paths, service));
      else await startWhenDue(paths, service, attempts, report);
    }
  });
  for (const service of serviceNames.toReversed()) await endProgram(paths, service);
  removePidFile(paths.runDir, supervisorName);
}

async function startWhenDue(
  paths: MachinePaths,
  service: ServiceName,
  attempts: Map<ServiceName, Attempt>,
  report: (line: string) => void,
): Promise<void> {
  const nowMs = performance.now();
  const last = attempts.get(service);
  if (last && nowMs - last.startedMs < last.pauseMs) return;
  const isSettled = !last || nowMs - last.startedMs > settledMs;
  const pauseMs = isSettled ? firstPauseMs : nextBackoffMs(last.pauseMs, longestPauseMs);
  if (last) report(`${service} is not running and is being started again; see ${logOf(paths, service)}`);
  attempts.set(service, { startedMs: nowMs, pauseMs });
  try {
    await start(paths, service);
  } catch (error) {
    report(`${service} cannot be started: ${(error as Error).message}`);
  }
}

async function start(paths: MachinePaths, service: ServiceName): Promise<void> {
  const [program, ...args] =
    service === 'containerd'
      ? ['containerd', '--config', paths.containerdConfig]
      : await programCommand(service, configOf(paths, service));
  const log = openSync(logOf(paths, service), 'a', 0o600);
  try {
    const env = { ...process.env, ...(service !== 'containerd' && runtimeEnvironment(service)) };
    const pid = await startDaemon(program!, args, { cwd: '/', env, log });
    const identity = inspectProcess(pid);
    if (identity) writePidFile(paths.runDir, service, identity);
  } finally {
    closeSync(log);
  }
}

/** Rotates by copying and truncating, because the service keeps the file open for appending. */
function keepLogShort(file: string): void {
  if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) < rotateBytes) return;
  copyFileSync(file, `${file}.1`);
  truncateSync(file);
}
