/** Runs detached programs that outlive their parent. Each is tracked by a PID file. */
import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

const stopTimeoutMs = 5_000;

export class Programs {
  readonly #runDir: string;
  readonly #logDir: string;

  constructor(dir: string) {
    this.#runDir = join(dir, 'run');
    this.#logDir = join(dir, 'logs');
    mkdirSync(this.#runDir, { recursive: true });
    mkdirSync(this.#logDir, { recursive: true });
  }

  /** Does nothing if the program is already running. */
  start(name: string, command: string, args: readonly string[]): void {
    if (this.pidOf(name) !== undefined) return;
    const log = openSync(this.logOf(name), 'a');
    const child = spawn(command, args, { detached: true, stdio: ['ignore', log, log] });
    closeSync(log);
    child.unref();
    if (child.pid === undefined) throw new Error(`cannot start ${command}: is it there?`);
    // PIDs can be reused, so the file also records the last argument to identify the process.
    writeFileSync(join(this.#runDir, `${name}.pid`), `${child.pid}\n${[command, ...args].at(-1)}\n`);
  }

  logOf(name: string): string {
    return join(this.#logDir, `${name}.log`);
  }

  names(): string[] {
    return readdirSync(this.#runDir)
      .filter((file) => file.endsWith('.pid'))
      .map((file) => basename(file, '.pid'));
  }

  pidOf(name: string): number | undefined {
    const file = join(this.#runDir, `${name}.pid`);
    if (!existsSync(file)) return undefined;
    const [pid = '', argument = ''] = readFileSync(file, 'utf8').split('\n');
    return commandLine(Number(pid))?.includes(argument) ? Number(pid) : undefined;
  }

  async stop(name: string): Promise<void> {
    const pid = this.pidOf(name);
    if (pid !== undefined) {
      process.kill(pid, 'SIGTERM');
      const deadlineMs = performance.now() + stopTimeoutMs;
      while (this.pidOf(name) !== undefined && performance.now() < deadlineMs) await pause(50);
      if (this.pidOf(name) !== undefined) process.kill(pid, 'SIGKILL');
    }
    rmSync(join(this.#runDir, `${name}.pid`), { force: true });
  }
}

/** Returns the process's arguments, or undefined if the process does not exist or is a zombie. */
function commandLine(pid: number): string[] | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/cmdline`, 'utf8');
    return text === '' ? undefined : text.split('\0');
  } catch {
    return undefined;
  }
}

/** Returns the PIDs of the processes that have this argument. */
export function processesWith(argument: string): number[] {
  return readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry) && commandLine(Number(entry))?.includes(argument))
    .map(Number);
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
