/**
 * Starts another program and enforces its limits. Every child process begins here, apart from the synchronous ones.
 * Use this form to stream a program's output or to keep it running, and `run-program.ts` to wait for its result.
 */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closePipes, closePipesWhenRead } from './close-pipes.ts';
import { dependentCommand } from './parent-death.ts';
import { signalGroup, signalTree } from './signal-tree.ts';

/** How long a program may take to exit after a `stopSignal`, before it is killed. */
const killAfterMs = 10_000;

/** The absence of a time limit, with the reason why the program must not be killed. */
export interface NoTimeout {
  readonly none: string;
}

export interface ProgramOptions {
  readonly timeoutMs: number | NoTimeout;
  /** Stops the program when it aborts. */
  readonly signal?: AbortSignal | undefined;
  readonly cwd?: string | undefined;
  /** Replaces the environment. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** The whole standard input. */
  readonly input?: string | undefined;
  /** By default, both outputs are pipes, and the input is a pipe only if there is an `input`. */
  readonly stdio?: StdioOptions | undefined;
  /**
   * Runs the program in a session and process group of its own, which is stopped as a whole. Signals to our group, such
   * as Ctrl-C, then miss it, so it outlives this process unless `diesWithParent` is set. By default the program stays
   * in our group, and is stopped together with its descendants.
   */
  readonly hasOwnGroup?: boolean | undefined;
  /** Stops only the program itself, because it may have started something of the user's, such as a browser. */
  readonly sparesDescendants?: boolean | undefined;
  /**
   * Has the kernel kill the program when the calling thread exits, if `setpriv` is installed. A missing program then
   * shows as exit code 127.
   */
  readonly diesWithParent?: boolean | undefined;
  /** Lets the program clean up when it is stopped: it gets this signal, and SIGKILL only after `killAfterMs`. */
  readonly stopSignal?: 'SIGINT' | 'SIGTERM' | undefined;
  /**
   * Does not wait for a killed program to exit, because it may be stuck in the kernel. Otherwise the program is known
   * to have exited, and to write nothing later.
   */
  readonly mayHangInKernel?: boolean | undefined;
}

export type StopReason = 'timeout' | 'abort' | 'output' | 'caller';

export interface ProgramExit {
  /** Null if the program did not start, was ended by a signal, or was not waited for. */
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** Why this process stopped the program. It is unset for a program that exited with 0 of its own accord. */
  readonly stoppedBy?: StopReason | undefined;
  /** Why the program did not start. Its `code` is `ENOENT` for a missing program. */
  readonly startError?: NodeJS.ErrnoException | undefined;
}

export interface RunningProgram {
  readonly child: ChildProcess;
  /** Resolves when the program has exited and its pipes are closed, or when it fails to start. Never rejects. */
  readonly exited: Promise<ProgramExit>;
  /** Stops the program and the processes that it started, unless it has exited with 0. Only the first call counts. */
  stop(reason?: StopReason): void;
}

/** @throws the reason of a signal that has already aborted, or Error for arguments that the system refuses */
export function startProgram(program: string, args: readonly string[], options: ProgramOptions): RunningProgram {
  const { timeoutMs, signal, cwd, env, input, hasOwnGroup = false, stopSignal } = options;
  signal?.throwIfAborted();
  const [command, ...rest] = options.diesWithParent ? dependentCommand(program, args) : ([program, ...args] as const);
  const stdio = options.stdio ?? [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'];
  const child = spawn(command, rest, { cwd, env, stdio, detached: hasOwnGroup });
  const { promise: exited, resolve } = Promise.withResolvers<ProgramExit>();
  let stoppedBy: StopReason | undefined;
  let isStopping = false;
  // After a stall of the event loop, timers run before exits are noticed. The immediate lets an exit come first.
  const expire = () => setImmediate(() => stop('timeout'));
  let timer = typeof timeoutMs === 'number' ? setTimeout(expire, timeoutMs) : undefined;
  const abort = () => stop('abort');

  function finish(exit: ProgramExit): void {
    isStopping = true;
    clearTimeout(timer);
    signal?.removeEventListener('abort', abort);
    // SIGKILL cannot be handled, so a program that exits with 0 has finished before it arrived.
    const hasFinished = exit.code === 0 && !stopSignal && stoppedBy !== 'output';
    resolve({ ...exit, stoppedBy: hasFinished ? undefined : stoppedBy });
  }

  function send(name: NodeJS.Signals): void {
    if (child.pid === undefined) return;
    if (options.sparesDescendants) child.kill(name);
    else if (hasOwnGroup) signalGroup(child.pid, name);
    // After the exit, the PID may belong to another process.
    else if (child.exitCode === null && child.signalCode === null) signalTree(child.pid, name);
  }

  function kill(): void {
    send('SIGKILL');
    if (options.mayHangInKernel) {
      closePipes(child);
      child.unref();
      finish({ code: null, signal: 'SIGKILL' });
    } else if (!hasOwnGroup) closePipesWhenRead(child, exited);
  }

  function stop(reason: StopReason = 'caller'): void {
    if (isStopping) return;
    isStopping = true;
    clearTimeout(timer);
    const hasSucceeded = child.exitCode === 0;
    if (!hasSucceeded || reason === 'output') stoppedBy = reason;
    // Only unread output, or a daemon that the program has started on purpose, keeps the pipes open.
    if (hasSucceeded) closePipesWhenRead(child, exited);
    else if (stopSignal) {
      send(stopSignal);
      timer = setTimeout(kill, killAfterMs).unref();
    } else kill();
  }

  signal?.addEventListener('abort', abort);
  child.on('error', (startError) => {
    if (child.pid === undefined) finish({ code: null, signal: null, startError });
  });
  child.once('close', (code, name) => finish({ code, signal: name }));
  // A program that exits without reading its input reports the reason itself, so a failed write is ignored.
  if (input !== undefined) child.stdin?.on('error', () => child.stdin?.destroy()).end(input);
  return { child, exited, stop };
}

/**
 * Starts a program that outlives this process, with its output going to the file descriptor `log`. Returns its PID.
 * @throws Error if the program cannot be started
 */
export async function startDaemon(
  program: string,
  args: readonly string[],
  { log, ...options }: Pick<ProgramOptions, 'cwd' | 'env'> & { readonly log: number },
): Promise<number> {
  const { child } = startProgram(program, args, {
    ...options,
    timeoutMs: { none: 'a daemon runs until it is stopped' },
    hasOwnGroup: true,
    stdio: ['ignore', log, log],
  });
  await once(child, 'spawn');
  child.unref();
  return child.pid!;
}

/** Runs a program on this process's terminal and in its process group, and waits for it. */
export async function runInteractive(
  program: string,
  args: readonly string[],
  options: Pick<ProgramOptions, 'cwd' | 'env'> = {},
): Promise<ProgramExit> {
  const timeoutMs = { none: 'the user stops it with Ctrl-C' };
  let running: RunningProgram | undefined;
  // The terminal sends Ctrl-C to the program too, so this process ignores it and exits after the program.
  const ignore = () => undefined;
  const forward = () => running?.child.kill('SIGTERM');
  process.on('SIGINT', ignore).on('SIGTERM', forward);
  try {
    running = startProgram(program, args, { ...options, timeoutMs, stdio: 'inherit' });
    return await running.exited;
  } finally {
    process.off('SIGINT', ignore).off('SIGTERM', forward);
  }
}
