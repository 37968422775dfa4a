/**
 * Runs a test's client program. The program prints "ready" as a JSON line, works until it reads "finish", and then
 * prints its result.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

export interface Result {
  readonly event: 'result';
  /** The number of acknowledged writes. A program may leave deletes out of this count. */
  readonly acknowledged: number;
  readonly refused: number;
  /** Whether the client's final view matches what was written. */
  readonly same: boolean;
  /** Acknowledged writes that the client never observed. */
  readonly missed?: readonly string[];
  readonly [more: string]: unknown;
}

const stderrTailBytes = 8_000;

export class ClientProgram {
  readonly #child: ChildProcess;
  #stderr = '';
  #result: Result | undefined;
  readonly ready: Promise<void>;
  readonly #ended: Promise<number | null>;

  constructor(command: readonly [string, ...string[]], env: Record<string, string>) {
    const [file, ...args] = command;
    this.#child = spawn(file, args, { env: { ...process.env, ...env }, stdio: ['pipe', 'pipe', 'pipe'] });
    this.#child.stderr!.on('data', (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString()).slice(-stderrTailBytes);
    });
    this.#ended = new Promise((resolve, reject) => {
      this.#child.once('error', reject);
      this.#child.once('close', resolve);
    });
    this.ready = new Promise((resolve, reject) => {
      createInterface({ input: this.#child.stdout! }).on('line', (line) => {
        const value = JSON.parse(line) as Result | { event: 'ready' };
        if (value.event === 'ready') resolve();
        else this.#result = value;
      });
      this.#ended.then((code) => reject(this.#failure(`ended with ${code} before it was ready`)), reject);
    });
    // Avoids an unhandled rejection if the test failed before awaiting `ready`. Callers that await it still get the
    // error.
    this.ready.catch(() => undefined);
  }

  async finish(): Promise<Result> {
    this.#child.stdin!.end('finish\n');
    const code = await this.#ended;
    if (code !== 0 || !this.#result) throw this.#failure(`ended with ${code}`);
    return this.#result;
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }

  #failure(what: string): Error {
    return new Error(`${this.#child.spawnargs.join(' ')} ${what}:\n${this.#stderr}`);
  }
}
