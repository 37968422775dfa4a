/**
 * Runs a command that may hang in the kernel, for example on a file system whose server is unreachable. At the timeout
 * it is killed with its children, without waiting for its exit, which may not come until the server is back.
 */
import { type ChildProcess, spawn } from 'node:child_process';

const MAX_OUTPUT_BYTES = 64 * 1024;

/** Resolves with the command's stdout. @throws Error with its stderr, or TimeoutError */
export function runWithin(timeoutMs: number, command: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    const [output, problems] = [collect(child.stdout), collect(child.stderr)];
    const timer = setTimeout(() => {
      killAll(child);
      child.stdout.destroy();
      child.stderr.destroy();
      child.unref();
      reject(new TimeoutError(`"${command}" did not finish within ${timeoutMs / 1000} s`));
    }, timeoutMs);
    child.on('error', (error) => {
      clearTimeout(timer);
      reject(error);
    });
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      if (code === 0) return resolve(output());
      const words = problems()
        .trim()
        .replace(/\s*\n\s*/g, ' ');
      reject(new Error(words || `"${command}" exited with ${signal ?? code}`));
    });
  });
}

export class TimeoutError extends Error {
  override readonly name = 'TimeoutError';
}

function collect(stream: NodeJS.ReadableStream): () => string {
  let text = '';
  stream.setEncoding('utf8').on('data', (part: string) => {
    if (text.length < MAX_OUTPUT_BYTES) text += part;
  });
  return () => text;
}

/** Kills the process group, which the child leads. */
function killAll({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  } catch {
    // The process has just exited.
  }
}
