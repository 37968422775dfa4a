/**
 * How peers learn at once that a member's process has ended. The kernel frees the memory of a killed process before it closes its sockets, a tenth of a
 * second for 500 MiB, and so long its peers believe that it lives. So a process without memory, which the kernel kills with the member, holds a listening
 * socket. Nobody ever accepts or reads there: a peer's connection waits in the queue of the socket, and breaks with it.
 *
 * The kernel kills it when the thread ends that began it, and one thread of the member, by chance, ends last and frees the memory. So the line hangs on two:
 *
 *     thread that calls holdLifeline ── holder, with the listening socket; ends with its thread or its input
 *                                          │ input
 *     thread that calls tieLifeline ─── tie, with the other end of that; ends with its thread
 *
 * All this only makes peers notice sooner what their streams tell them later: where it cannot be reached, or does not run, nothing else changes.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { dependentCommand } from '../process/dependent-process.ts';

/** A machine that disappeared does not close its connections. */
const keepaliveMs = 5_000;
/** Somebody else may listen at the port and close every connection: one that broke sooner after another is made again after this long. */
const steadyMs = 1_000;
/** More members than a cluster has. */
const backlog = 64;

/** Of an HTTP answer: the port of the lifeline at the host that answers. */
export const lifelineHeader = 'trimast-lifeline';

/** What {@link tieLifeline} needs. */
export interface LifelineEnd {
  readonly port: number;
  /** Of this process. */
  readonly descriptor: number;
}

export interface Lifeline extends LifelineEnd {
  /** From now on the line hangs on who tied it, too; if nobody did, it is cut. */
  release(): void;
}

/**
 * Holds this process' lifeline. Port 0: any that is free.
 * @throws Error when the port is taken, or no other process can be started.
 */
export async function holdLifeline(host: string, port: number): Promise<Lifeline> {
  const server = createServer((socket) => socket.destroy());
  try {
    server.listen({ host, port, backlog });
    await once(server, 'listening');
    const { port: bound } = server.address() as AddressInfo;
    const holder = await start(descriptorOf(server));
    return { port: bound, descriptor: descriptorOf(holder.stdin), release: () => void holder.stdin.destroy() };
  } finally {
    server.close();
  }
}

/** In a second thread, which then must live as long as the process does. */
export async function tieLifeline(descriptor: number): Promise<void> {
  await start(descriptor);
}

/** A process that does nothing but keep `descriptor` open, until its input or the thread that calls this ends. */
async function start(descriptor: number): Promise<ChildProcessByStdio<Writable, null, null>> {
  const [command, ...args] = dependentCommand('/bin/sh', ['-c', 'read -r nothing', 'trimast-lifeline']);
  const child = spawn(command, args, { stdio: ['pipe', 'ignore', 'ignore', descriptor] });
  await once(child, 'spawn');
  child.unref();
  return child as unknown as ChildProcessByStdio<Writable, null, null>;
}

function descriptorOf(socket: Server | Writable): number {
  const { fd } = (socket as unknown as { _handle: { fd: number } })._handle;
  if (!(fd >= 0)) throw new Error('a socket has no descriptor here');
  return fd;
}

/** The other end. `onEnded`: the line was there, is cut, and nobody holds it any more. */
export class LifelineWatch {
  readonly port: number;
  readonly #host: string;
  readonly #onEnded: () => void;
  #socket: Socket | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(host: string, port: number, onEnded: () => void) {
    this.port = port;
    this.#host = host;
    this.#onEnded = onEnded;
    this.#connect(false);
  }

  /** The line is there, or it is not known yet. */
  get watching(): boolean {
    return this.#socket !== undefined || this.#timer !== undefined;
  }

  stop(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    socket?.destroy();
  }

  #connect(again: boolean): void {
    const socket = connect({ host: this.#host, port: this.port, keepAlive: true, keepAliveInitialDelay: keepaliveMs });
    this.#socket = socket;
    this.#timer = undefined;
    const sinceMs = performance.now();
    let open = false;
    let refused = false;
    socket.on('connect', () => {
      open = true;
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      refused = error.code === 'ECONNREFUSED';
    });
    socket.on('close', () => {
      if (this.#socket !== socket) return;
      this.#socket = undefined;
      // A connection may break for many reasons; only without a holder is the next one refused.
      const hasty = again && performance.now() - sinceMs < steadyMs;
      if (open && hasty) this.#timer = setTimeout(() => this.#connect(true), steadyMs);
      else if (open) this.#connect(true);
      else if (again && refused) this.#onEnded();
    });
    socket.resume();
  }
}
