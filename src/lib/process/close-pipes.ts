/** Closes the pipes of a program that has ended, which one of its descendants could otherwise keep open forever. */
import type { ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';

const checkIntervalMs = 1_000;

export function closePipes(child: ChildProcess): void {
  for (const pipe of child.stdio ?? []) pipe?.destroy();
}

/** Closes each pipe once its reader has caught up, so a slow reader loses nothing. Stops when `closed` resolves. */
export function closePipesWhenRead(child: ChildProcess, closed: Promise<unknown>): void {
  const seenBytes = new Map<Socket, number>();
  const check = () => {
    for (const pipe of (child.stdio ?? []) as readonly (Socket | null | undefined)[]) {
      if (!pipe) continue;
      const isIdle = pipe.readableLength === 0 && seenBytes.get(pipe) === pipe.bytesRead;
      if (pipe.readableFlowing || isIdle) pipe.destroy();
      seenBytes.set(pipe, pipe.bytesRead);
    }
  };
  // The immediate lets the event loop read what is still in the pipes, even after a stall.
  const timer = setInterval(() => setImmediate(check), checkIntervalMs).unref();
  void closed.then(() => clearInterval(timer));
}
