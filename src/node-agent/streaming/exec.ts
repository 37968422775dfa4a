/**
 * Runs a command in a running container through containerd's tasks service, with FIFOs as its standard streams. Unlike
 * the CRI's Exec this can close the command's standard input alone (`CloseIO`), which `tar xf -` and every filter wait
 * for.
 *
 * The command is killed when its client goes away.
 */
import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import { ApiError, type Status } from '../../api/status.ts';
import { Containers } from '../../gen/containerd/services/containers/v1/containers_pb.ts';
import { Tasks } from '../../gen/containerd/services/tasks/v1/tasks_pb.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { GrpcClient } from '../../lib/grpc/service.ts';
import type { Logger } from '../../lib/logger.ts';
import { containerdClient } from '../runtime/containerd-client.ts';
import { closeAfterWrites, createFifos, type Fifos } from './fifos.ts';
import { exitOutcome } from './outcome.ts';
import type { ProcessStreams } from './process-streams.ts';

const processTypeUrl = 'types.containerd.io/opencontainers/runtime-spec/1/Process';
const sigkill = 9;
/**
 * Children of the command may keep its output open after it exits. Output is considered complete after this long
 * without a byte.
 */
const outputIdleMs = 2_000;
const callTimeoutMs = 30_000;

export interface ExecRequest {
  readonly containerId: string;
  readonly command: readonly string[];
  readonly tty: boolean;
  /** `NAME=VALUE`, in addition to the container's environment. */
  readonly env?: readonly string[];
  /** Called with the host PID of the command's process. */
  readonly onStart?: (pid: number) => void;
}

/** Runs a command to completion and returns its outcome. Tests provide their own implementation. */
export interface CommandExecutor {
  exec(request: ExecRequest, streams: ProcessStreams): Promise<Status>;
}

export class ContainerdExecutor implements CommandExecutor {
  readonly #tasks: GrpcClient<typeof Tasks>;
  readonly #containers: GrpcClient<typeof Containers>;
  readonly #logger: Logger;
  readonly #abort = new AbortController();

  constructor(socket: string, logger: Logger) {
    this.#tasks = containerdClient(Tasks, socket);
    this.#containers = containerdClient(Containers, socket);
    this.#logger = logger;
  }

  /** Returns the command's outcome. @throws Error if the command could not be started, or waiting for it failed */
  async exec(request: ExecRequest, streams: ProcessStreams): Promise<Status> {
    const { containerId } = request;
    const spec = await this.#processSpec(request);
    const fifos = await createFifos({
      stdin: streams.stdin !== undefined,
      // Always set, because the shim connects no output at all without a stdout FIFO.
      stdout: true,
      stderr: streams.stderr !== undefined && !request.tty,
    });
    const ids = { containerId, execId: `exec-${randomUUID()}` };
    try {
      await this.#tasks.unary(
        Tasks.method.exec,
        { ...ids, ...fifos.paths, terminal: request.tty, spec: { typeUrl: processTypeUrl, value: spec } },
        timeLimit(),
      );
      try {
        return await this.#attend(ids, fifos, streams, request.onStart);
      } finally {
        await this.#tasks.unary(Tasks.method.deleteProcess, ids, timeLimit()).catch((error: unknown) => {
          this.#logger.warn({ err: error, ...ids }, 'could not delete a finished exec process');
        });
      }
    } finally {
      await fifos.dispose();
    }
  }

  /** Stops waiting for commands that are still running. */
  close(): void {
    this.#abort.abort();
    this.#tasks.close();
    this.#containers.close();
  }

  async #attend(
    ids: { containerId: string; execId: string },
    fifos: Fifos,
    streams: ProcessStreams,
    onStart: ExecRequest['onStart'],
  ): Promise<Status> {
    const outputs = [
      { from: fifos.stdout, to: streams.stdout },
      { from: fifos.stderr, to: streams.stderr },
    ].filter((output): output is Output => output.from !== undefined && output.to !== undefined);
    for (const { from, to } of outputs) from.pipe(to, { end: false });
    if (!streams.stdout) fifos.stdout?.resume();
    const outputsEnded = Promise.all(outputs.map(({ from }) => closed(from)));

    const { pid } = await this.#tasks.unary(Tasks.method.start, ids, timeLimit());
    const kill = () => {
      this.#tasks.unary(Tasks.method.kill, { ...ids, signal: sigkill }, timeLimit()).catch((error: unknown) => {
        this.#logger.debug(
          { err: error, ...ids },
          'could not kill an exec process whose client has disconnected; the process may have exited',
        );
      });
    };
    if (streams.signal.aborted) kill();
    else streams.signal.addEventListener('abort', kill, { once: true });
    try {
      onStart?.(pid);
      if (fifos.stdin && streams.stdin) this.#feed(ids, streams.stdin, fifos.stdin);
      streams.onResize((size) => {
        this.#tasks.unary(Tasks.method.resizePty, { ...ids, ...size }, timeLimit()).catch((error: unknown) => {
          this.#logger.debug({ err: error, ...ids }, 'could not resize the terminal of an exec process');
        });
      });
      const { exitStatus } = await this.#tasks.unary(Tasks.method.wait, ids, { signal: this.#abort.signal });
      await drained(outputs, outputsEnded, streams.signal);
      return exitOutcome(exitStatus);
    } finally {
      streams.signal.removeEventListener('abort', kill);
    }
  }

  /**
   * Pipes the client's input to the command. The shim keeps the FIFO open itself, so the command sees the end of its
   * input only after `CloseIO`.
   */
  #feed(ids: { containerId: string; execId: string }, from: NonNullable<ProcessStreams['stdin']>, to: Socket): void {
    from.pipe(to, { end: false });
    // Discards further input from the client once the command has closed its stdin or exited.
    to.once('close', () => from.resume());
    from.once('end', () => {
      closeAfterWrites(to)
        .then(() => this.#tasks.unary(Tasks.method.closeIO, { ...ids, stdin: true }, timeLimit()))
        .catch((error: unknown) => {
          this.#logger.debug(
            { err: error, ...ids },
            'could not close the stdin of an exec process; the process may have exited',
          );
        });
    });
  }

  /**
   * Returns the container's OCI process spec (user, environment, directory, capabilities) with the command replaced.
   */
  async #processSpec(request: ExecRequest): Promise<Uint8Array> {
    const { container } = await this.#containers.unary(Containers.method.get, { id: request.containerId }, timeLimit());
    const value = container?.spec?.value;
    if (!value) throw new ApiError('InternalError', `container ${request.containerId} has no OCI spec in containerd`);
    const { process } = JSON.parse(Buffer.from(value).toString()) as { process: { env?: string[] } };
    const env = [...(process.env ?? []), ...(request.env ?? [])];
    const needsTerm = request.tty && !env.some((variable) => variable.startsWith('TERM='));
    return Buffer.from(
      JSON.stringify({
        ...process,
        args: request.command,
        terminal: request.tty,
        consoleSize: undefined,
        env: needsTerm ? [...env, 'TERM=xterm'] : env,
      }),
    );
  }
}

interface Output {
  readonly from: Socket;
  readonly to: NonNullable<ProcessStreams['stdout']>;
}

function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    if (socket.destroyed) resolve();
    else socket.once('close', () => resolve());
  });
}

/** Resolves when all output has been forwarded, the output has gone idle, or the client has disconnected. */
async function drained(outputs: readonly Output[], ended: Promise<unknown>, signal: AbortSignal): Promise<void> {
  let isEnded = false;
  const end = ended.then(() => {
    isEnded = true;
  });
  let seenBytes = -1;
  while (!isEnded && !signal.aborted) {
    const bytes = outputs.reduce((sum, { from }) => sum + from.bytesRead, 0);
    const held = outputs.some(({ to }) => to.writableNeedDrain);
    if (bytes === seenBytes && !held) return;
    seenBytes = bytes;
    const idle = new AbortController();
    await Promise.race([end, sleep(outputIdleMs, { signal: idle.signal })]);
    idle.abort();
  }
}

function timeLimit(): { deadline: number } {
  return { deadline: Date.now() + callTimeoutMs };
}
