/**
 * Lets peers detect at once that a member's process has exited. The kernel frees a killed process's memory before it
 * closes its sockets, which takes about 100 ms for 500 MiB. A tiny helper process, which the kernel kills with the
 * member, therefore holds a listening socket. It never accepts: a peer's connection waits in the backlog, and is reset
 * when the helper dies.
 *
 * The kernel kills a helper when the thread that spawned it exits, but any one of the member's threads may exit last
 * and free the memory. So the lifeline depends on two threads:
 *
 *     thread that calls holdLifeline ── holder: has the listening socket; exits with its thread or at end of input
 *                                          │ input
 *     thread that calls tieLifeline ─── tie: has the other end of that input; exits with its thread
 *
 * The lifeline only speeds up detection. If it is unreachable or not running, peers notice when their streams close.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { startProgram } from '../process/start-program.ts';

/**
 * The idle time before TCP keep-alive probes start. They detect a machine that disappeared without closing its
 * connections.
 */
const keepaliveMs = 5_000;
/**
 * The delay before reconnecting after repeated quick disconnects. Another program may own the port and close every
 * connection.
 */
const steadyMs = 1_000;
/** The listen backlog, which must hold a connection from every member of the cluster. */
const backlog = 64;

/** The HTTP response header that gives the responding host's lifeline port. */
export const lifelineHeader = 'trimast-lifeline';

/** The end of the lifeline that is passed to {@link tieLifeline}. */
export interface LifelineEnd {
  readonly port: number;
  /**
   * This process's descriptor for writing to the holder's input. The holder exits when the last copy of it is closed.
   */
  readonly descriptor: number;
}

export interface Lifeline extends LifelineEnd {
  /**
   * Closes this process's descriptor. The lifeline then stays open only if {@link tieLifeline} has spawned a process
   * that holds the descriptor.
   */
  release(): void;
}

/**
 * Opens the lifeline of this process. Port 0 selects a free port.
 *
 * @throws Error if the port is in use, or the helper process cannot be started.
 */
export async function holdLifeline(host: string, port: number): Promise<Lifeline> {
  const server = createServer((socket) => socket.destroy());
  try {
    server.listen({ host, port, backlog });
    await once(server, 'listening');
    const { port: bound } = server.address() as AddressInfo;
    const input = await start(descriptorOf(server));
    return { port: bound, descriptor: descriptorOf(input), release: () => void input.destroy() };
  } finally {
    server.close();
  }
}

/**
 * Spawns the tie process, which keeps `descriptor` open. Call this from a second thread, which must then live as long
 * as the process.
 */
export async function tieLifeline(descriptor: number): Promise<void> {
  await start(descriptor);
}

/**
 * Spawns a process that only keeps `descriptor` open, until its input closes or the calling thread exits. Returns that
 * input.
 */
async function start(descriptor: number): Promise<Writable> {
  const { child } = startProgram('/bin/sh', ['-c', 'read -r nothing', 'trimast-lifeline'], {
    timeoutMs: { none: 'it runs as long as this process' },
    diesWithParent: true,
    stdio: ['pipe', 'ignore', 'ignore', descriptor],
  });
  await once(child, 'spawn');
  child.unref();
  return child.stdin!;
}

function descriptorOf(socket: Server | Writable): number {
  const { fd } = (socket as unknown as { _handle: { fd: number } })._handle;
  if (!(fd >= 0)) throw new Error('the socket has no file descriptor');
  return fd;
}

/** Watches a peer's lifeline. Calls `onEnded` when an established connection breaks and the reconnect is refused. */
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

  /** Whether the watch is connected, connecting or waiting to reconnect. */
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
      // A connection can break for many reasons. Only a refused reconnect proves that the peer's helper process has
      // exited.
      const hasty = again && performance.now() - sinceMs < steadyMs;
      if (open && hasty) this.#timer = setTimeout(() => this.#connect(true), steadyMs);
      else if (open) this.#connect(true);
      else if (again && refused) this.#onEnded();
    });
    socket.resume();
  }
}
