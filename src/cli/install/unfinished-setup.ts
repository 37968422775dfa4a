/**
 * `setup.json` records that `init` or `join` is in progress. A power cut or a kill leaves it behind, and the same
 * command then continues from the configuration on disk instead of refusing the host. Continuing never removes
 * anything, since the master or the pods may have run for days in between.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { removeDurablySync } from '../../lib/fs/durable-file.ts';
import { readKept, writeKept } from '../../lib/fs/state-file.ts';
import type { MachinePaths } from './machine-paths.ts';

interface SetupRecord<Plan> {
  readonly version: 1;
  /** A digest of the command and its options. */
  readonly request: string;
  readonly plan: Plan;
}

/** `Plan` holds, as JSON, the decisions that the remaining steps need. */
export class UnfinishedSetup<Plan> {
  readonly #file: string;
  readonly #request: string;
  #isRecorded = false;

  /**
   * The options `token` and `foreground` are not compared with those of the interrupted run: a token may have been
   * replaced, and `foreground` only chooses how the services are supervised.
   */
  constructor(paths: MachinePaths, command: string, options: object) {
    this.#file = join(paths.configDir, 'setup.json');
    const compared = Object.entries(options)
      .filter(([name, value]) => value !== undefined && name !== 'token' && name !== 'foreground')
      .sort(([a], [b]) => (a < b ? -1 : 1));
    this.#request = createHash('sha256')
      .update(JSON.stringify([command, compared]))
      .digest('hex');
  }

  /** The plan of an interrupted run of this same command. */
  get plan(): Plan | undefined {
    const record = readKept(this.#file) as Partial<SetupRecord<Plan>> | null | undefined;
    return record?.version === 1 && record.request === this.#request ? record.plan : undefined;
  }

  /** Whether any setup is unfinished, with these options or with others. */
  get exists(): boolean {
    return existsSync(this.#file);
  }

  /** Call it before writing the configuration that makes this host a master or a worker. */
  record(plan: Plan): void {
    writeKept(this.#file, { version: 1, request: this.#request, plan } satisfies SetupRecord<Plan>);
    this.#isRecorded = true;
  }

  /**
   * Runs `action`, and removes the record on success. If a first run fails, it has reported what is left, so its record
   * is removed too. A continued run that fails keeps the record, and so does an unattended run, whose repetition
   * must not take a half-finished host for a complete one.
   */
  async run(action: () => Promise<void>, isUnattended = false): Promise<void> {
    try {
      await action();
    } catch (error) {
      if (this.#isRecorded && !isUnattended) removeDurablySync(this.#file);
      throw error;
    }
    removeDurablySync(this.#file);
  }
}
