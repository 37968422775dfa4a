/**
 * Runs a master from a hand-edited configuration. `up` creates the file, a test changes it, and no command rewrites it.
 * `./trimast` still tracks the process.
 */
import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from './cluster.ts';

type Config = Record<string, unknown>;

export class WrittenMaster {
  readonly name: string;
  readonly #cluster: Cluster;
  readonly #command: readonly string[];
  readonly #file: string;

  private constructor(cluster: Cluster, name: string, pid: number) {
    this.#cluster = cluster;
    this.name = name;
    this.#command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1);
    this.#file = this.#command.at(-1)!;
  }

  /** Reads the command line of the named master, which must be running. */
  static async of(cluster: Cluster, name: string): Promise<WrittenMaster> {
    const { pid } = (await cluster.status()).members.find((member) => member.name === name)!;
    return new WrittenMaster(cluster, name, pid!);
  }

  get config(): Config {
    return JSON.parse(readFileSync(this.#file, 'utf8'));
  }

  /**
   * Starts the master, which must be down. `change` overrides configuration fields, and an undefined value removes a
   * field.
   */
  async start(change: Config = {}): Promise<void> {
    writeFileSync(this.#file, JSON.stringify({ ...this.config, ...change }));
    this.spawn(this.#file);
    // `trimast start` finds the process already running, and only registers it.
    await this.#cluster.must('start', this.name);
  }

  /** Starts a master process with the configuration `file` in this master's network namespace. Returns its PID. */
  spawn(file: string): number {
    const { dir } = this.#cluster;
    const members: { name: string; namespace?: string }[] = JSON.parse(
      readFileSync(join(dir, 'cluster.json'), 'utf8'),
    ).members;
    const namespace = members.find(({ name }) => name === this.name)!.namespace;
    const command = [...this.#command.slice(0, -1), file];
    const [program, ...args] = namespace ? ['nsenter', `--net=/run/netns/${namespace}`, ...command] : command;
    const log = openSync(join(dir, 'logs', `${this.name}.log`), 'a');
    try {
      const child = spawn(program!, args, { cwd: dir, detached: true, stdio: ['ignore', log, log] });
      child.unref();
      return child.pid!;
    } finally {
      closeSync(log);
    }
  }
}
