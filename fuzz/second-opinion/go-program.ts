/** Builds and queries the Go program in `go/`. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Answer } from './types.ts';

/**
 * Builds the Go program as `file`.
 * @throws Error with the compiler's output if the build fails
 */
export function buildProgram(go: string, file: string): void {
  const built = spawnSync(go, ['build', '-o', file, '.'], {
    cwd: join(import.meta.dirname, 'go'),
    encoding: 'utf8',
    env: { ...process.env, CGO_ENABLED: '0' },
  });
  if (built.error) throw built.error;
  if (built.status !== 0) throw new Error(`go build failed:\n${built.stderr}`);
}

/** Sends the inputs to the Go program, and returns one result per input, in order. */
export async function ask(program: string, topic: string, inputs: Iterable<unknown>): Promise<Answer[]> {
  const child = spawn(program, { stdio: ['pipe', 'pipe', 'inherit'] });
  const answers: Answer[] = [];
  const read = (async () => {
    for await (const line of createInterface({ input: child.stdout })) {
      answers.push(JSON.parse(line) as Answer);
    }
  })();
  for (const input of inputs) {
    if (!child.stdin.write(`${JSON.stringify({ topic, input })}\n`)) await once(child.stdin, 'drain');
  }
  child.stdin.end();
  await read;
  return answers;
}
