/**
 * Named pipes between this process and a containerd shim, as non-blocking streams that use no thread pool threads.
 *
 * The order of opening does not matter: with epoll, a FIFO opened for non-blocking reads reports EOF only after a
 * writer has opened and closed it, and one opened for reading and writing always has a reader.
 */
import { closeSync, constants, openSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runProgram } from '../../lib/process/run-program.ts';

export type FifoName = 'stdin' | 'stdout' | 'stderr';

export interface Fifos {
  /** The paths for the shim; empty for a FIFO that was not requested. */
  readonly paths: Readonly<Record<FifoName, string>>;
  /** The process's input. Never call `end()` on it, because a FIFO has no shutdown: use {@link closeAfterWrites}. */
  readonly stdin: Socket | undefined;
  readonly stdout: Socket | undefined;
  readonly stderr: Socket | undefined;
  /** Closes what is open and removes the files. */
  dispose(): Promise<void>;
}

const mkfifoTimeoutMs = 60_000;

export async function createFifos(wanted: Readonly<Record<FifoName, boolean>>): Promise<Fifos> {
  // The directory has mode 0700, so only root, which shims run as, can access it.
  const directory = await mkdtemp(join(tmpdir(), 'trimast-exec-'));
  const path = (name: FifoName) => (wanted[name] ? join(directory, name) : '');
  const paths = { stdin: path('stdin'), stdout: path('stdout'), stderr: path('stderr') };
  const sockets: Socket[] = [];
  const open = (name: FifoName, flags: number): Socket | undefined => {
    if (!wanted[name]) return undefined;
    const socket = socketOn(openSync(paths[name], flags | constants.O_NONBLOCK), name === 'stdin');
    sockets.push(socket);
    return socket;
  };
  const dispose = async () => {
    for (const socket of sockets) socket.destroy();
    await rm(directory, { recursive: true, force: true });
  };
  try {
    const files = Object.values(paths).filter((file) => file !== '');
    if (files.length > 0) await runProgram('mkfifo', ['-m', '0600', ...files], { timeoutMs: mkfifoTimeoutMs });
    return {
      paths,
      stdin: open('stdin', constants.O_RDWR),
      stdout: open('stdout', constants.O_RDONLY),
      stderr: open('stderr', constants.O_RDONLY),
      dispose,
    };
  } catch (error) {
    await dispose();
    throw error;
  }
}

/** Closes the writing end once everything written so far is in the pipe, where it stays readable. */
export function closeAfterWrites(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    if (socket.destroyed) {
      resolve();
      return;
    }
    socket.once('close', () => resolve());
    socket.write(Buffer.alloc(0), () => socket.destroy());
  });
}

function socketOn(descriptor: number, writable: boolean): Socket {
  try {
    const socket = new Socket({ fd: descriptor, readable: !writable, writable });
    socket.on('error', () => socket.destroy());
    return socket;
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}
