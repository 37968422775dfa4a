/**
 * Runs a host's components as services: under systemd if it is running, otherwise under `trimast run` in the
 * background.
 */

import { closeSync, existsSync, openSync, rmSync } from 'node:fs';
import { makeDirectorySync, removeDurablySync } from '../../lib/fs/durable-file.ts';
import { masterAccountName } from '../../lib/fs/master-account.ts';
import { startDaemon } from '../../lib/process/start-program.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import { CliError } from '../cli-error.ts';
import { findProgram } from '../host/detect-runtime.ts';
import { lastLines, readable } from '../host/log-tail.ts';
import { runningProcess, writePidFile } from '../host/pid-file.ts';
import { inspectProcess } from '../host/processes.ts';
import { launcher, mainScript } from '../host/program-paths.ts';
import { run, tryRun } from '../host/run.ts';
import { needsOf, readUnchecked } from '../master-user/needs.ts';
import { endProgram, hasSystemd, supervisorName } from './end-program.ts';
import type { MachinePaths } from './machine-paths.ts';
import { launcherProblem } from './preflight-rules.ts';
import { configOf, logOf, pauseFileOf, supervise } from './supervisor.ts';
import { renderUnit, type ServiceName, serviceNames, unitName } from './systemd-units.ts';
import { syncUnitLinks, unitFile, writeUnit } from './unit-files.ts';

const shownLines = 12;

export interface Services {
  /**
   * Starts a service whose configuration exists. Under systemd, this restarts a running service, and enables it at
   * boot.
   */
  start(service: ServiceName): Promise<void>;
  /** Stops a service until its next start. */
  end(service: ServiceName): Promise<void>;
  /** Stops a service and removes its configuration, so that it is not started again. */
  remove(service: ServiceName): Promise<void>;
  /** Stops all services, and removes their systemd units or stops their supervisor. */
  stop(): Promise<void>;
  /**
   * Resolves when the services that this process supervises have stopped, or at once if another process supervises
   * them.
   */
  hold(): Promise<void>;
  isRunning(service: ServiceName): Promise<boolean>;
  /** Returns the service's last log lines, for an error message. */
  lastWords(service: ServiceName): Promise<string>;
  /** The reason why services cannot be started, if any. */
  readonly problem?: string | undefined;
  /** Advice to print after the setup, if any. */
  readonly hint: string | undefined;
}

/**
 * With `foreground`, systemd is not used: this process supervises the services, unless another supervisor is already
 * running.
 */
export function machineServices(
  paths: MachinePaths,
  { foreground = false }: { readonly foreground?: boolean | undefined } = {},
): Services {
  return hasSystemd() && !foreground ? systemdServices(paths) : plainServices(paths, foreground);
}

function systemdServices(paths: MachinePaths): Services {
  return {
    problem: launcherProblem(launcher),
    hint: undefined,
    async start(service) {
      const containerd = findProgram('containerd') ?? '/usr/bin/containerd';
      const config = service === 'master' ? readUnchecked(paths.masterConfig) : undefined;
      const unprivileged = config?.user === masterAccountName ? needsOf(config, paths.masterConfig) : undefined;
      writeUnit(service, renderUnit(service, paths, { trimast: launcher, containerd }, unprivileged));
      await run('systemctl', ['daemon-reload']);
      await run('systemctl', ['enable', '--quiet', unitName(service)]);
      syncUnitLinks();
      await run('systemctl', ['restart', unitName(service)]);
    },
    async stop() {
      for (const service of serviceNames.toReversed()) {
        if (!existsSync(unitFile(service))) continue;
        await tryRun('systemctl', ['disable', '--now', '--quiet', unitName(service)]);
        rmSync(unitFile(service), { force: true });
      }
      syncUnitLinks();
      await run('systemctl', ['daemon-reload']);
    },
    async end(service) {
      if (existsSync(unitFile(service))) await run('systemctl', ['stop', unitName(service)]);
    },
    async remove(service) {
      if (existsSync(unitFile(service))) await run('systemctl', ['disable', '--now', '--quiet', unitName(service)]);
      syncUnitLinks();
      for (const path of [unitFile(service), configOf(paths, service)]) removeDurablySync(path);
    },
    hold: async () => undefined,
    async isRunning(service) {
      return (await tryRun('systemctl', ['is-active', '--quiet', unitName(service)])).exitCode === 0;
    },
    async lastWords(service) {
      const { stdout } = await tryRun('journalctl', ['-u', unitName(service), '-n', String(shownLines), '-o', 'cat']);
      return described(`journalctl -u ${unitName(service)}`, stdout.split('\n').filter(Boolean));
    },
  };
}

function plainServices(paths: MachinePaths, foreground: boolean): Services {
  let own: { readonly ending: AbortController; readonly ended: Promise<void> } | undefined;
  return {
    hint: foreground
      ? undefined
      : 'There is no systemd: the programs run in the background. Have "trimast run" started at boot by whatever starts programs here.',
    async start(service) {
      rmSync(pauseFileOf(paths, service), { force: true });
      if (own || runningProcess(paths.runDir, supervisorName)) return;
      if (foreground) {
        const ending = new AbortController();
        for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => ending.abort());
        own = { ending, ended: supervise(paths, ending.signal, (line) => process.stdout.write(`${line}\n`)) };
        return;
      }
      makeDirectorySync(paths.logsDir);
      const log = openSync(logOf(paths, supervisorName), 'a', 0o600);
      try {
        const args = [...process.execArgv, mainScript, 'run'];
        const pid = await startDaemon(process.execPath, args, { cwd: '/', log }).catch((cause: Error) => {
          throw new CliError(`cannot start "trimast run": ${cause.message}`, { cause });
        });
        // The supervisor writes this PID file too. Writing it here prevents a second supervisor from starting in the
        // meantime.
        const identity = inspectProcess(pid);
        if (identity) writePidFile(paths.runDir, supervisorName, identity);
      } finally {
        closeSync(log);
      }
    },
    async end(service) {
      makeDirectorySync(paths.runDir, 0o711);
      writeAtomically(pauseFileOf(paths, service), '', 0o600);
      await endProgram(paths, service);
    },
    async remove(service) {
      // The supervisor notices the missing configuration and does not restart the service.
      removeDurablySync(configOf(paths, service));
      await endProgram(paths, service);
    },
    hold: async () => own?.ended,
    async stop() {
      own?.ending.abort();
      await own?.ended;
      own = undefined;
      await endProgram(paths, supervisorName);
      for (const service of serviceNames.toReversed()) await endProgram(paths, service);
    },
    isRunning: async (service) => runningProcess(paths.runDir, service) !== undefined,
    async lastWords(service) {
      const file = logOf(paths, service);
      return described(file, lastLines(file, shownLines));
    },
  };
}

function described(where: string, lines: readonly string[]): string {
  if (lines.length === 0) return `See ${where}.`;
  return `Last lines of ${where}:\n${lines.map((line) => `    ${readable(line)}`).join('\n')}`;
}
