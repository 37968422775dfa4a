/**
 * Reconciles the kernel's tables with their desired state. It sends the differences as one transaction per table, and
 * repairs changes by other programs. There is one instance per network namespace. A table's owner passes the complete
 * table to {@link Nftables.set}.
 *
 * The rules remain when the process exits. The next process replaces each table's contents in one transaction, so the
 * restart leaves no gap.
 */

import { nextBackoffMs } from '../../lib/async/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { changes, isComplete, replace } from './changes.ts';
import { ForeignChanges } from './foreign-changes.ts';
import { type NftCommand, ownProgramName } from './nft-command.ts';
import { parsePresent } from './present.ts';
import { deleteTable } from './script.ts';
import type { Family, Table } from './types.ts';

const firstRetryMs = 500;
const lastRetryMs = 30_000;
/**
 * The minimum time between two repairs of a table, so that another program that keeps changing it cannot starve other
 * work.
 */
const repairPauseMs = 500;
const monitorPauseMs = 1_000;
/** The interval of the periodic check for missing or extra chains and sets, in case the monitor missed a change. */
const checkIntervalMs = 60_000;

export interface NftablesOptions {
  readonly command: NftCommand;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called after a change by another program was repaired. */
  onRepaired?(table: string): void;
  /** Called when an attempt to update a table fails. The update is then retried. */
  onFailed?(table: string): void;
}

interface Kept {
  wanted: Table;
  /** The table in the kernel; undefined if unknown. */
  applied: Table | undefined;
  dirty: boolean;
  /** Counts the detected changes by other programs, so that an update can tell whether one happened while it ran. */
  disturbances: number;
  repairing: boolean;
  notBeforeMs: number;
  retryMs: number;
  waiting: (() => void)[];
  /** The error of the last update, if it failed. */
  error?: string | undefined;
  /** The callback that was passed with `wanted`. It is called at most once. */
  onRefused?: (() => void) | undefined;
}

export class Nftables {
  readonly #options: NftablesOptions;
  readonly #tables = new Map<string, Kept>();
  readonly #stops: (() => void)[] = [];
  #cancelRun: (() => void) | undefined;
  #running = false;
  #stopped = false;

  constructor(options: NftablesOptions) {
    this.#options = options;
  }

  /** Starts watching for changes by other programs. */
  start(): void {
    this.#monitor();
    this.#checkLater();
  }

  /**
   * Resolves once the kernel has this state or a later one. A failed update is logged and retried until it succeeds or
   * a later state replaces it. `onRefused` is called at most once, if applying this state as a whole table fails.
   */
  set(table: Table, onRefused?: () => void): Promise<void> {
    const key = `${table.family} ${table.name}`;
    const kept = this.#tables.get(key) ?? fresh(table);
    this.#tables.set(key, kept);
    if (kept.retryMs > 0) kept.notBeforeMs = 0;
    kept.wanted = table;
    kept.onRefused = onRefused;
    kept.dirty = true;
    const done = new Promise<void>((resolve) => kept.waiting.push(resolve));
    this.#runIn(0);
    return done;
  }

  /**
   * Dry-runs the table under another name. Returns the error message if that fails. Returns undefined if it succeeds,
   * or if the command has no `check`.
   */
  async check(table: Table): Promise<string | undefined> {
    const lines = replace({ ...table, name: `${table.name}-check` }, undefined);
    try {
      await this.#options.command.check?.(`${lines.join('\n')}\n`);
      return undefined;
    } catch (error) {
      return (error as Error).message;
    }
  }

  /** Deletes the table, even if another process created it. */
  async remove(family: Family, name: string): Promise<void> {
    this.#tables.delete(`${family} ${name}`);
    await this.#options.command.apply(`${deleteTable({ family, name }).join('\n')}\n`);
  }

  /** Whether the kernel has a table of this name, from any process. */
  async isPresent(family: Family, name: string): Promise<boolean> {
    return (await this.#options.command.list(family, name)) !== undefined;
  }

  /** Lists the table as JSON, with counters but without elements. Returns undefined if it does not exist. */
  list(family: Family, name: string): Promise<string | undefined> {
    return this.#options.command.list(family, name);
  }

  /** Returns the table that was last applied under this name, or undefined if the kernel's state is unknown. */
  applied(family: Family, name: string): Table | undefined {
    return this.#tables.get(`${family} ${name}`)?.applied;
  }

  /** Returns the tables whose last update failed, as `family name`. */
  staleTables(): { table: string; error: string }[] {
    return [...this.#tables].flatMap(([table, { error }]) => (error === undefined ? [] : [{ table, error }]));
  }

  /** Stops reconciling. The rules remain in the kernel. */
  stop(): void {
    this.#stopped = true;
    this.#cancelRun?.();
    for (const stop of this.#stops) stop();
  }

  #runIn(delayMs: number): void {
    if (this.#stopped || this.#running) return;
    this.#cancelRun?.();
    if (delayMs > 0) this.#cancelRun = this.#options.clock.setTimer(delayMs, () => void this.#run());
    else queueMicrotask(() => void this.#run());
  }

  async #run(): Promise<void> {
    if (this.#running || this.#stopped) return;
    this.#running = true;
    const { clock } = this.#options;
    const due = (): Kept | undefined =>
      [...this.#tables.values()].find(({ dirty, notBeforeMs }) => dirty && notBeforeMs <= clock.monotonicMs());
    for (let next = due(); next && !this.#stopped; next = due()) await this.#apply(next);
    this.#running = false;
    const waits = [...this.#tables.values()].filter(({ dirty }) => dirty).map(({ notBeforeMs }) => notBeforeMs);
    if (waits.length > 0) this.#runIn(Math.max(1, Math.min(...waits) - clock.monotonicMs()));
  }

  async #apply(kept: Kept): Promise<void> {
    const { command, clock, logger } = this.#options;
    const { wanted, applied, waiting, disturbances, repairing, onRefused } = kept;
    const name = `${wanted.family} ${wanted.name}`;
    kept.dirty = false;
    kept.waiting = [];
    const beganMs = clock.monotonicMs();
    try {
      const lines = applied ? changes(applied, wanted) : replace(wanted, await this.#present(wanted));
      if (lines.length > 0) await command.apply(`${lines.join('\n')}\n`);
      if (kept.disturbances === disturbances) kept.applied = wanted;
      kept.retryMs = 0;
      kept.error = undefined;
      logger.debug({ table: name, commands: lines.length, ms: clock.monotonicMs() - beganMs }, 'rules applied');
      if (repairing) {
        kept.repairing = kept.disturbances !== disturbances;
        kept.notBeforeMs = clock.monotonicMs() + repairPauseMs;
        logger.warn({ table: name }, 'another program changed the nftables rules; they have been restored');
        this.#options.onRepaired?.(name);
      }
      for (const resolve of waiting) resolve();
    } catch (error) {
      // Retry immediately with the full table if a diff failed, most likely because the table changed underneath it, or
      // if a newer state is waiting.
      const again = applied !== undefined || kept.wanted !== wanted;
      kept.applied = undefined;
      kept.dirty = true;
      kept.error = (error as Error).message;
      kept.waiting = [...waiting, ...kept.waiting];
      kept.retryMs = again ? 0 : Math.max(firstRetryMs, nextBackoffMs(kept.retryMs, lastRetryMs));
      kept.notBeforeMs = clock.monotonicMs() + kept.retryMs;
      this.#options.onFailed?.(name);
      logger[again ? 'warn' : 'error'](
        { table: name, err: error, retryMs: kept.retryMs },
        'cannot apply the nftables rules; will retry',
      );
      if (applied) return;
      // Report the refusal even if a newer state is pending, which in a busy cluster may always be the case.
      if (kept.onRefused === onRefused) kept.onRefused = undefined;
      onRefused?.();
    }
  }

  async #present({ family, name }: Table) {
    const json = await this.#options.command.list(family, name);
    return json === undefined ? undefined : parsePresent(json);
  }

  #monitor(): void {
    const { command, logger } = this.#options;
    const foreign = new ForeignChanges(ownProgramName);
    const stop = command.monitor(
      (line) => {
        const finding = foreign.line(line);
        if (finding?.kind === 'changed') for (const table of finding.tables) this.#disturbed(table);
        else if (finding) void this.#check();
      },
      (reason) => {
        logger.warn({ reason }, 'nft monitor exited and will be restarted');
        this.#stops.splice(this.#stops.indexOf(stop), 1);
        this.#later(monitorPauseMs, () => {
          this.#monitor();
          void this.#check();
        });
      },
    );
    this.#stops.push(stop);
  }

  #disturbed(key: string): void {
    const kept = this.#tables.get(key);
    if (!kept) return;
    kept.disturbances++;
    kept.applied = undefined;
    kept.dirty = true;
    kept.repairing = true;
    this.#runIn(0);
  }

  #checkLater(): void {
    this.#later(checkIntervalMs, () => void this.#check().then(() => this.#checkLater()));
  }

  async #check(): Promise<void> {
    for (const [key, kept] of this.#tables) {
      const { applied } = kept;
      if (!applied || kept.dirty) continue;
      try {
        const present = await this.#present(applied);
        // Skip a table that was updated during the listing. The next check covers it.
        if (kept.applied === applied && !(present && isComplete(applied, present))) this.#disturbed(key);
      } catch (error) {
        this.#options.logger.warn(
          { table: key, err: error },
          'cannot check whether the nftables rules are still in place',
        );
      }
    }
  }

  #later(delayMs: number, callback: () => void): void {
    if (this.#stopped) return;
    const cancel = this.#options.clock.setTimer(delayMs, () => {
      this.#stops.splice(this.#stops.indexOf(cancel), 1);
      if (!this.#stopped) callback();
    });
    this.#stops.push(cancel);
  }
}

function fresh(wanted: Table): Kept {
  return {
    wanted,
    applied: undefined,
    dirty: true,
    disturbances: 0,
    repairing: false,
    notBeforeMs: 0,
    retryMs: 0,
    waiting: [],
  };
}
