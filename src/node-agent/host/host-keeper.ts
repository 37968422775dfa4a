/**
 * Reconciles a node's requirements on its host, and reports the problems that last. Each requirement has its own timer,
 * so one that waits for containerd does not delay the others.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { HostProblem, Requirement } from './requirement.ts';

/** A problem is reported once it has lasted this long, so that a repair in progress costs no status write. */
export const problemGraceMs = 20_000;
/** Messages quote errors that differ at every attempt. Each new message is a status write, so it is taken rarely. */
const messageRefreshMs = 300_000;
const maxMessageLength = 800;
/** Changes of pods within this time are handled together. */
const settleMs = 100;

export interface HostKeeperOptions {
  readonly requirements: readonly Requirement[];
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when {@link HostKeeper.problems} has changed. */
  onChange(): void;
}

interface Entry {
  readonly requirement: Requirement;
  found?: { readonly reason: string; readonly sinceMs: number } | undefined;
  reported?: { readonly problem: HostProblem; readonly atMs: number } | undefined;
  cancelTimer?: () => void;
  isRunning: boolean;
  isDueSoon: boolean;
  hasFailed: boolean;
}

export class HostKeeper {
  readonly #options: HostKeeperOptions;
  readonly #entries: readonly Entry[];
  #stopped = false;

  constructor(options: HostKeeperOptions) {
    this.#options = options;
    const idle = { isRunning: false, isDueSoon: false, hasFailed: false };
    this.#entries = options.requirements.map((requirement) => ({ requirement, ...idle }));
  }

  /** The lasting problems, in the order of the requirements. */
  get problems(): HostProblem[] {
    return this.#entries.flatMap(({ reported }) => reported?.problem ?? []);
  }

  /** Resolves after every requirement has been reconciled once. Never rejects. */
  async start(): Promise<void> {
    await Promise.all(this.#entries.map((entry) => this.#run(entry)));
  }

  podsChanged(): void {
    for (const entry of this.#entries) {
      if (!entry.requirement.followsPods || entry.isDueSoon) continue;
      entry.isDueSoon = true;
      if (!entry.isRunning) this.#schedule(entry);
    }
  }

  stop(): void {
    this.#stopped = true;
    for (const entry of this.#entries) entry.cancelTimer?.();
  }

  #schedule(entry: Entry): void {
    entry.cancelTimer?.();
    if (this.#stopped) return;
    const delayMs = entry.isDueSoon ? settleMs : entry.requirement.intervalMs;
    entry.cancelTimer = this.#options.clock.setTimer(delayMs, () => void this.#run(entry));
  }

  async #run(entry: Entry): Promise<void> {
    entry.isRunning = true;
    entry.isDueSoon = false;
    try {
      this.#note(entry, await entry.requirement.reconcile());
      entry.hasFailed = false;
    } catch (err) {
      if (!entry.hasFailed)
        this.#options.logger.warn({ err, requirement: entry.requirement.name }, 'cannot check the host, will retry');
      entry.hasFailed = true;
    }
    entry.isRunning = false;
    this.#schedule(entry);
  }

  #note(entry: Entry, problem: HostProblem | undefined): void {
    const { clock, logger, onChange } = this.#options;
    const nowMs = clock.monotonicMs();
    const before = entry.reported;
    if (problem?.reason !== entry.found?.reason) {
      entry.found = problem && { reason: problem.reason, sinceMs: nowMs };
      entry.reported = undefined;
    }
    const isLasting = entry.found !== undefined && nowMs - entry.found.sinceMs >= problemGraceMs;
    if (problem && isLasting && (!entry.reported || nowMs - entry.reported.atMs >= messageRefreshMs)) {
      const message = problem.message.replace(/\s+/g, ' ').slice(0, maxMessageLength);
      entry.reported = { problem: { ...problem, message }, atMs: nowMs };
    }
    const now = entry.reported?.problem;
    if (now?.message === before?.problem.message) return;
    if (now) logger.warn({ reason: now.reason }, now.message);
    else logger.info({ reason: before?.problem.reason }, 'a problem of the host has ended');
    onChange();
  }
}
