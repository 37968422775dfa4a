/** Runs a system tool with limits on time and output. */
import { execFile } from 'node:child_process';

const timeoutMs = 60_000;
const maxOutputBytes = 64 * 1024 * 1024;

/**
 * Returns the tool's standard output.
 *
 * @throws Error if the tool fails, exceeds a limit or is missing ({@link isMissingTool}). The message includes its
 * standard error, if any.
 */
export function runTool(program: string, args: readonly string[], input = ''): Promise<string> {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, LC_ALL: 'C', PATH: `${process.env.PATH ?? '/usr/bin'}:/usr/sbin:/sbin` };
    const options = { env, timeout: timeoutMs, killSignal: 'SIGKILL', maxBuffer: maxOutputBytes } as const;
    const { stdin } = execFile(program, args, options, (cause, stdout, stderr) => {
      if (cause) reject(new Error(`${program} failed: ${stderr.trim() || cause.message}`, { cause }));
      else resolve(stdout);
    });
    // Ignores errors on stdin: a tool that exits without reading its input reports the reason itself.
    stdin?.on('error', () => stdin.destroy()).end(input);
  });
}

export function isMissingTool(error: unknown): boolean {
  return ((error as Error).cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT';
}
