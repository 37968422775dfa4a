/** Cuts a machine's power at a seeded point of an operation, and records where the cut really fell. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Prng } from '../../../src/lib/prng.ts';
import { bootSystemd } from '../../support/machines/installed.ts';
import type { Machine } from '../../support/machines/machine.ts';

const pollMs = 3;
const operationTimeoutMs = 300_000;
/** The longest delay between a step and the cut. Half of the cuts have none. */
const maxDelayMs = 150;

/** An operation in progress. */
export interface Running {
  /** Resolves to whether the operation reported success. It must settle after a power cut. */
  readonly ended: Promise<boolean>;
  /** What the operation has printed so far. */
  readonly output: () => string;
}

/** The observable steps of an operation by name, each with the condition that it has been reached. */
export type Steps = Readonly<Record<string, (output: string) => boolean | Promise<boolean>>>;

export interface Outcome {
  /** Whether the operation had reported success when the power went. */
  readonly isAfter: boolean;
  readonly output: string;
}

export class Cut {
  readonly seed: number;
  /** Where the cut was aimed, and where it fell. Undefined until the power was cut. */
  result: { readonly aim: string; readonly isAfter: boolean } | undefined;
  /** The position of the seed among those of its operation, from 0. */
  readonly turn: number;

  constructor(seed: number, turn: number) {
    this.seed = seed;
    this.turn = turn;
  }

  /**
   * Starts the operation, cuts the power, and boots the machine again. The seeds of an operation aim in turn at its
   * success and at each of its steps.
   *
   * @throws Error if the operation fails before the cut
   */
  async interrupt(machine: Machine, start: () => Running | Promise<Running>, steps: Steps): Promise<Outcome> {
    const random = new Prng(this.seed);
    const aims = ['success', ...Object.keys(steps)];
    const aim = aims[this.turn % aims.length]!;
    const delayMs = random.chance(0.5) && aim !== 'success' ? random.integer(1, maxDelayMs) : 0;
    // A journal commit makes the names of new files durable, but not their content. ext4 does one every five seconds.
    const commitsJournal = random.chance(0.5);
    let running!: Running;
    await machine.powerOff(async () => {
      running = await start();
      await reach(running, steps[aim] ?? (() => false)).catch(async (error: Error) => {
        throw new Error(`${error.message}\n${await journalOf(machine)}`);
      });
      if (delayMs > 0) await Promise.race([delay(delayMs), running.ended]);
      if (commitsJournal) writeFileSync(machine.hostPath('/var/lib/unrelated'), 'unrelated', { flush: true });
    });
    const isAfter = await running.ended;
    this.result = { aim: `${aim} + ${delayMs} ms${commitsJournal ? ', journal committed' : ''}`, isAfter };
    await bootSystemd(machine);
    return { isAfter, output: running.output() };
  }
}

/** Waits until the step is reached or the operation has succeeded. */
async function reach(running: Running, isReached: Steps[string]): Promise<void> {
  const deadlineMs = performance.now() + operationTimeoutMs;
  while (!(await isReached(running.output()))) {
    const hasSucceeded = await Promise.race([running.ended, delay(pollMs)]);
    if (hasSucceeded) return;
    if (hasSucceeded === false || performance.now() > deadlineMs)
      throw new Error(`the operation failed or hung before the power cut:\n${running.output()}`);
  }
}

/** Starts a command. It has reported success if it exits with 0, or has printed `lastLine`. */
export function command(machine: Machine, words: readonly string[], lastLine?: RegExp): Running {
  const [program, ...args] = machine.entering(words);
  const child = spawn(program!, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
  const ended = once(child, 'close').then(([code]) => code === 0 || (lastLine?.test(output) ?? false));
  return { ended, output: () => output };
}

/** Follows an operation that has succeeded once `isDone` holds. */
export function condition(machine: Machine, isDone: () => boolean): Running {
  const follow = async () => {
    for (; machine.isOn; await delay(pollMs)) if (isDone()) return true;
    return false;
  };
  return { ended: follow(), output: () => '' };
}

/** Returns the paths in the machine that match the pattern. */
export function matching(machine: Machine, pattern: string): string[] {
  return globSync(pattern.slice(1), { cwd: machine.hostPath('/') }).map((path) => `/${path}`);
}

/** Returns the content of a file in the machine, or undefined if the file is missing or the machine is off. */
export function contentOf(machine: Machine, path: string): string | undefined {
  try {
    return readFileSync(machine.hostPath(path), 'utf8');
  } catch (error) {
    if (!['ENOENT', 'EIO', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    return undefined;
  }
}

export const exists = (machine: Machine, path: string) => () => existsSync(machine.hostPath(path));

export const prints = (text: string) => (output: string) => output.includes(text);

/** The step at which the pattern matches a path that it does not match now. */
export function appears(machine: Machine, pattern: string): () => boolean {
  const known = new Set(matching(machine, pattern));
  return () => matching(machine, pattern).some((path) => !known.has(path));
}

/** The step at which a file's content differs from the present one. */
export function changes(machine: Machine, path: string): () => boolean {
  const before = contentOf(machine, path);
  return () => contentOf(machine, path) !== before;
}

/** Returns the last lines of the machine's logs, for a failure message. */
export async function journalOf(machine: Machine): Promise<string> {
  if (!machine.isOn) return `${machine.name} is off`;
  const script =
    'for unit in master agent containerd; do journalctl -b -n 25 -o cat -u trimast-$unit | cut -c-500; done';
  return `The logs of ${machine.name}:\n${(await machine.run('sh', '-c', script)).stdout}`;
}
