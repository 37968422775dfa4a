/**
 * One simulation run: the cluster starts, goes through faults and user actions, and must then converge and stop
 * writing.
 */
import { AssertionError } from '../../src/lib/assert.ts';
import type { Logger } from '../../src/lib/logger.ts';
import { Prng } from '../../src/lib/prng.ts';
import { Violation } from '../checkers/violation.ts';
import { EventQueue } from '../event-queue.ts';
import { calmNetwork, Network } from '../network.ts';
import { withSimulatedGlobals } from '../runtime/globals.ts';
import { startWallMs } from '../runtime/lane.ts';
import { Nemesis } from './faults/nemesis.ts';
import { History } from './history.ts';
import { checkBudgets } from './invariants/budgets.ts';
import { unconverged } from './invariants/convergence.ts';
import { checkDeletions } from './invariants/deletions.ts';
import { checkEvictions } from './invariants/evictions.ts';
import { Exclusion } from './invariants/exclusion.ts';
import { checkPlacement } from './invariants/placement.ts';
import { Rest } from './invariants/rest.ts';
import { checkEndpoints, Watches } from './invariants/serving.ts';
import { Master } from './master/master.ts';
import { Machine } from './node/machine.ts';
import { StorageDriver } from './node/storage-driver.ts';
import { Requests } from './requests.ts';
import type { Host } from './runtime/host.ts';
import { createLogger } from './runtime/logger.ts';
import { drawScenario, type Scenario } from './scenario.ts';
import { traceLine } from './trace.ts';
import { Users } from './users/users.ts';

/** The base time allowed for convergence. It must exceed the backoffs and safety timers that a fault can start. */
const settlingMs = 420_000;
/** The number of grace periods that are added to `settlingMs`, because a rollout waits for one after another. */
const gracePeriods = 5;
const startupMs = 240_000;
/** More events than this in one simulated second count as a busy loop. Normal runs stay far below this limit. */
const maxEventsPerSecond = 200_000;

export interface RunOptions {
  /** Whether to record the trace. Tracing does not affect the run. */
  readonly trace?: boolean | undefined;
  /** Overrides the duration of the fault phase that the seed would choose. */
  readonly stormMs?: number | undefined;
}

export interface RunResult {
  readonly seed: number;
  readonly failure: string | undefined;
  /** A hash of all committed writes, used to check that a run is deterministic. */
  readonly digest: string;
  readonly counts: Readonly<
    Record<'simulatedS' | 'writes' | 'elections' | 'faults' | 'requests' | 'podStarts', number>
  >;
  /** The number of the users' successful requests, by verb and resource. */
  readonly actions: Readonly<Record<string, number>>;
  readonly trace: readonly string[];
}

export class World {
  readonly prng: Prng;
  readonly scenario: Scenario;
  readonly events = new EventQueue();
  readonly network: Network;
  readonly history = new History((error) => this.fail(error));
  readonly requests = new Requests(this.events);
  readonly logger: Logger = createLogger(this, 'simulator');
  readonly nemesis = new Nemesis(this);
  readonly driver = new StorageDriver(this);
  readonly exclusion = new Exclusion(this);
  readonly watches: Watches;
  readonly masters: readonly Master[];
  readonly machines: readonly Machine[];
  readonly users = new Users(this, 99, 'users');
  readonly #seed: number;
  readonly #trace: string[] | undefined;
  #stormEndsMs = Number.POSITIVE_INFINITY;
  #failure: string | undefined;
  #elections = 0;

  constructor(seed: number, { trace, stormMs }: RunOptions = {}) {
    this.#seed = seed;
    this.#trace = trace ? [] : undefined;
    this.prng = new Prng(seed);
    this.scenario = { ...drawScenario(this.prng), ...(stormMs !== undefined && { stormMs }) };
    this.network = new Network(this.events, this.prng, calmNetwork);
    this.masters = [1, 2, 3].map((id) => new Master(this, id, `master-${id}`));
    this.watches = new Watches(this);
    this.machines = Array.from(
      { length: this.scenario.nodes },
      (_, at) => new Machine(this, 11 + at, `node-${at + 1}`),
    );
  }

  get isStormy(): boolean {
    return this.events.nowMs < this.#stormEndsMs;
  }

  get wallMs(): number {
    return startWallMs + Math.floor(this.events.nowMs);
  }

  machine(name: string): Machine | undefined {
    return this.machines.find((machine) => machine.name === name);
  }

  isCut(one: Host, other: Host): boolean {
    return this.network.isCut(one.id, other.id);
  }

  every(intervalMs: number, run: () => void): void {
    this.events.at(intervalMs, () => {
      run();
      this.every(intervalMs, run);
    });
  }

  elected(master: Master, term: number): void {
    this.#elections++;
    this.nemesis.mayInterrupt();
    this.note(() => `${master.name} leads term ${term}`);
  }

  /** Adds a line to the trace. `line` is called only if tracing is on and the run has not failed. */
  note(line: () => string | undefined): void {
    const text = this.#trace && this.#failure === undefined ? line() : undefined;
    if (text !== undefined) this.#trace?.push(`${(this.events.nowMs / 1_000).toFixed(3).padStart(8)} ${text}`);
  }

  /**
   * Records a violation, which ends the run after the current event. It does not throw, because product code would
   * catch the exception.
   */
  violation(rule: string, detail: string): void {
    this.fail(new Violation(rule, detail));
  }

  fail(error: unknown): void {
    if (error instanceof Violation) this.#failure ??= error.message;
    else if (error instanceof AssertionError) this.#failure ??= `assertion: ${error.message}`;
    else this.#failure ??= `error: ${(error as Error)?.stack ?? String(error)}`;
  }

  /**
   * Runs the simulation. Must be called directly from the event loop, because microtasks cannot be drained inside a
   * promise callback.
   */
  run(): RunResult {
    const { events, history, prng } = this;
    withSimulatedGlobals(
      this.#trace !== undefined,
      () => this.#run(),
      () => prng.float(),
    );
    const counts = {
      simulatedS: Math.round(events.nowMs / 1_000),
      writes: history.revision,
      elections: this.#elections,
      faults: this.nemesis.strikes,
      requests: this.users.acted,
      podStarts: this.exclusion.starts,
    };
    return {
      seed: this.#seed,
      failure: this.#failure,
      digest: history.digest,
      counts,
      actions: this.users.succeeded,
      trace: this.#trace ?? [],
    };
  }

  #run(): void {
    const { events, history, users, nemesis, scenario } = this;
    this.note(() => `seed ${this.#seed}: ${JSON.stringify(scenario)}`);
    history.onChange((change) => this.note(() => traceLine(change, this.requests.deleters(change.key))));
    for (const check of [checkDeletions, checkEvictions, checkBudgets, checkPlacement, checkEndpoints]) check(this);
    const rest = new Rest(this);
    this.every(1_000, () => this.masters.some(({ isLeader }) => isLeader) || this.requests.hadNoLeader(1_000));
    for (const host of [...this.masters, ...this.machines, users]) host.start();
    this.#runUntil('startup', startupMs, () => (users.isSetUp ? undefined : 'the first objects are not created'));

    const convergenceMs = settlingMs + gracePeriods * scenario.graceSeconds * 1_000;
    this.#stormEndsMs = events.nowMs + scenario.stormMs;
    nemesis.begin();
    this.#runUntil('convergence', scenario.stormMs + convergenceMs, () => {
      if (this.isStormy || events.nowMs <= nemesis.endsMs) return 'faults go on';
      return users.busy > 0 ? (unconverged(this) ?? 'requests of users keep failing') : undefined;
    });

    this.note(() => 'faults and users have stopped');
    this.#runUntil('convergence', convergenceMs + scenario.restMs, () => {
      const problem = unconverged(this);
      if (problem !== undefined || events.nowMs - rest.sinceMs >= scenario.restMs) return problem;
      return `the cluster keeps writing, last to ${rest.lastWrite}`;
    });
  }

  /**
   * Runs until `problem` returns undefined. If it still reports a problem after `limitMs`, that is a violation of
   * `rule`.
   */
  #runUntil(rule: string, limitMs: number, problem: () => string | undefined): void {
    const { events } = this;
    const deadlineMs = events.nowMs + limitMs;
    while (this.#failure === undefined) {
      const found = problem();
      if (found === undefined) return;
      if (events.nowMs >= deadlineMs) this.violation(rule, found);
      const [endMs, maxCount] = [events.nowMs + 1_000, events.count + maxEventsPerSecond];
      while (this.#failure === undefined && events.step(endMs))
        if (events.count > maxCount) this.violation('progress', 'some loop runs without letting time pass');
    }
  }
}
