/**
 * Runs a chaos test: clients send requests while planned faults are injected and healed, and the recorded history is
 * then checked for consistency.
 */
import { arch, availableParallelism, release, type } from 'node:os';
import { waitUntil } from '../lib/async/poll.ts';
import { sleep } from '../lib/async/sleep.ts';
import { programVersion } from '../lib/process/program.ts';
import { checkAvailability } from './checks/check-availability.ts';
import { checkFreshness, hasReacted } from './checks/check-freshness.ts';
import { type CheckResult, checkHistory } from './checks/check-history.ts';
import { checkPodClient } from './checks/check-pod-client.ts';
import { History } from './history.ts';
import { LeaderLog, type Leading, type Unreachable } from './leader-log.ts';
import { isAcknowledgedWrite, type Measures, measure, writeGaps } from './measures.ts';
import { type FaultRecord, Nemesis } from './nemesis.ts';
import { type PlanOptions, planFaults } from './plan.ts';
import type { PodClient } from './pod-client.ts';
import type { ChaosTarget, FaultKind, RecordedOperation, StoreAccess } from './types.ts';
import { Watchers } from './watchers.ts';
import { Workload } from './workload.ts';

export interface SkippedFault {
  readonly kind: FaultKind;
  readonly reason: string;
}

export interface ChaosOptions extends PlanOptions {
  readonly clients: number;
  readonly operationsPerSecond: number;
  /**
   * The longest allowed time without an acknowledged write, not counting faults that left no quorum. If absent,
   * availability is measured but not checked.
   */
  readonly maxGapMs?: number;
  /**
   * The limit on how far a watch may lag behind an acknowledged write, as `checkFreshness` measures it. If absent,
   * watch delays are not checked.
   */
  readonly maxStaleMs?: number;
  /** Fault kinds that the caller left out because the target cannot inject them. They are listed in the report. */
  readonly unavailable?: readonly SkippedFault[];
  readonly signal?: AbortSignal;
  readonly onFault?: (fault: FaultRecord) => void;
}

/** The results of the clients of one API. */
export interface ApiOutcome {
  readonly name: string;
  readonly measures: Measures;
  readonly checks: readonly CheckResult[];
  readonly operations: readonly RecordedOperation[];
}

export interface ChaosResult {
  readonly startedAt: string;
  readonly durationMs: number;
  readonly options: Omit<ChaosOptions, 'signal' | 'onFault'>;
  readonly masters: readonly string[];
  readonly faults: readonly FaultRecord[];
  readonly leaders: readonly Leading[];
  readonly unreachable?: readonly Unreachable[];
  readonly elections: number;
  readonly notRun?: readonly SkippedFault[];
  /** The Trimast version and the machine that ran the clients. */
  readonly environment?: string;
  /** Problems that do not affect the verdict. */
  readonly warnings?: readonly string[];
  readonly apis: readonly ApiOutcome[];
  /** The checks that apply to the whole cluster. */
  readonly checks: readonly CheckResult[];
  readonly ok: boolean;
}

const convergeTimeoutMs = 60_000;
const watchersTimeoutMs = 20_000;

export async function runChaos(
  target: ChaosTarget,
  accesses: readonly StoreAccess[],
  options: ChaosOptions,
  pod?: PodClient,
): Promise<ChaosResult> {
  await pod?.start();
  const startedAt = new Date().toISOString();
  for (const access of accesses) await access.prepare();
  const startedMs = performance.now();
  const startedWallMs = Date.now();
  const nowMs = () => performance.now() - startedMs;
  const sides = accesses.map(
    (access, index) => new Side(access, new History(startedMs), options, accesses.length, index),
  );
  const leaderLog = new LeaderLog(target, nowMs);
  const aborted = options.signal ?? new AbortController().signal;
  const untilWritable = async () => {
    await Promise.all(sides.map((side) => side.untilWritable(options.maxGapMs ?? 0, aborted)));
  };
  const nemesis = new Nemesis({
    target,
    plan: planFaults(options),
    durationMs: options.durationMs,
    nowMs,
    signal: aborted,
    leader: () => findLeader(target),
    untilWritable,
    async untilWatchesReact() {
      await Promise.all(sides.map((side) => side.untilWatchesReact(options.maxStaleMs, aborted)));
    },
    ...(options.onFault && { onFault: options.onFault }),
  });
  for (const side of sides) await side.start();
  leaderLog.start();
  try {
    await nemesis.run();
    await waitUntil(() => nowMs() >= options.durationMs, { intervalMs: 50, signal: aborted });
    // If writes are failing at the end of the run, waits until they recover or the gap exceeds the limit.
    await untilWritable();
  } finally {
    await Promise.all(sides.map((side) => side.stopWork()));
    await leaderLog.stop();
  }
  const convergence = await converge(target);
  for (const side of sides) await side.finish();
  const checks = [convergence, healed(nemesis), noUnexpectedEnds(target)];
  if (pod) checks.push(await judgePod(pod, startedWallMs, nemesis.faults));
  const apis = sides.map((side) => side.outcome(nemesis.faults, options));
  const warnings = await cleanUp([...accesses, ...(pod ? [{ name: 'API client pod', cleanUp: pod.cleanUp }] : [])]);
  const { signal: _, onFault: __, ...told } = options;
  return {
    startedAt,
    durationMs: nowMs(),
    options: told,
    masters: target.masters,
    faults: nemesis.faults,
    leaders: leaderLog.stretches,
    unreachable: leaderLog.unreachable,
    elections: leaderLog.elections,
    notRun: faultsNotRun(options, nemesis.faults),
    environment: `trimast ${programVersion} on ${type()} ${release()}, ${arch()}, ${availableParallelism()} CPUs`,
    warnings,
    apis,
    checks,
    ok: [...checks, ...apis.flatMap((api) => api.checks)].every((check) => check.ok),
  };
}

async function judgePod(pod: PodClient, sinceMs: number, faults: readonly FaultRecord[]): Promise<CheckResult> {
  try {
    return checkPodClient(await pod.connections(sinceMs), faults);
  } catch (error) {
    return { ...checkPodClient([], faults), findings: [`the pod's log could not be read: ${String(error)}`] };
  }
}

function faultsNotRun(options: ChaosOptions, done: readonly FaultRecord[]): SkippedFault[] {
  const reason = options.signal?.aborted
    ? 'the run was interrupted'
    : 'the run was too short; raise --duration or lower --every';
  const missed = [...new Set(options.faults)].filter((kind) => !done.some((fault) => fault.kind === kind));
  return [...(options.unavailable ?? []), ...missed.map((kind) => ({ kind, reason }))];
}

/**
 * Removes the test data. Returns warnings instead of throwing, so that the user gets the report even if the cluster is
 * still down.
 */
async function cleanUp(accesses: readonly Pick<StoreAccess, 'name' | 'cleanUp'>[]): Promise<string[]> {
  const warnings: string[] = [];
  for (const access of accesses) {
    await access
      .cleanUp()
      .catch((error: unknown) => warnings.push(`${access.name}: the test data was not removed: ${String(error)}`));
  }
  return warnings;
}

/** Runs the clients of one API and holds their history. */
class Side {
  readonly history: History;
  readonly #access: StoreAccess;
  readonly #workload: Workload;
  readonly #watchers: Watchers;
  readonly #load = { startMs: 0, endMs: 0 };

  constructor(access: StoreAccess, history: History, options: ChaosOptions, sides: number, index: number) {
    this.#access = access;
    this.history = history;
    this.#workload = new Workload({
      access,
      history,
      clients: Math.max(2, Math.round(options.clients / sides)),
      operationsPerSecond: options.operationsPerSecond / sides,
      seed: options.seed + index * 1_000,
    });
    this.#watchers = new Watchers(access, () => history.nowMs());
  }

  async start(): Promise<void> {
    await this.#watchers.start();
    this.#load.startMs = this.history.nowMs();
    this.#workload.start();
  }

  /**
   * Waits until a write that began after this call is acknowledged, or until no write has been acknowledged for
   * `maxGapMs`.
   */
  async untilWritable(maxGapMs: number, signal: AbortSignal): Promise<void> {
    const sinceMs = this.history.nowMs();
    await waitUntil(
      () => {
        const last = this.history.operations.findLast(isAcknowledgedWrite);
        return (last?.call ?? -1) >= sinceMs || this.history.nowMs() - Math.max(sinceMs, last?.endMs ?? 0) > maxGapMs;
      },
      { intervalMs: 50, signal },
    );
  }

  /**
   * Waits until every watch has reacted to the latest write (see `hasReacted`), or until that write is older than
   * `maxStaleMs`.
   */
  async untilWatchesReact(maxStaleMs: number | undefined, signal: AbortSignal): Promise<void> {
    const last = this.history.operations.findLast((one) => isAcknowledgedWrite(one) && one.revision !== undefined);
    if (maxStaleMs === undefined || !last) return;
    const haveReacted = () => this.#watchers.times.every((watch) => hasReacted(watch, last.revision!, last.call));
    await waitUntil(() => haveReacted() || this.history.nowMs() - last.endMs > maxStaleMs, { intervalMs: 50, signal });
  }

  stopWork(): Promise<void> {
    this.#load.endMs = this.history.nowMs();
    return this.#workload.stop();
  }

  async finish(): Promise<void> {
    await this.#workload.readAll();
    const revisions = this.history.operations.map((one) => one.revision ?? 0);
    await this.#watchers.stop(
      revisions.reduce((highest, revision) => Math.max(highest, revision), 0),
      watchersTimeoutMs,
    );
  }

  outcome(faults: readonly FaultRecord[], { maxGapMs, maxStaleMs }: ChaosOptions): ApiOutcome {
    const { operations, lists } = this.history;
    const checks = checkHistory({ operations, lists, watches: this.#watchers.logs });
    if (maxGapMs !== undefined)
      checks.push(checkAvailability(writeGaps(operations, faults, this.#load), faults, maxGapMs));
    if (maxStaleMs !== undefined) checks.push(checkFreshness(operations, this.#watchers.times, faults, maxStaleMs));
    return { name: this.#access.name, measures: measure(operations, faults, this.#load), checks, operations };
  }
}

async function findLeader(target: ChaosTarget): Promise<string | undefined> {
  const states = await Promise.all(target.masters.map(async (name) => ({ name, state: await target.state(name) })));
  const leaders = states.filter(({ state }) => state?.role === 'leader');
  return leaders.sort((a, b) => b.state!.term - a.state!.term)[0]?.name;
}

/** Checks that all masters reach the same revision and state hash. */
async function converge(target: ChaosTarget): Promise<CheckResult> {
  const name = 'replicas identical';
  const startedMs = performance.now();
  for (;;) {
    const states = await Promise.all(target.masters.map((master) => target.state(master)));
    const told = states.map((state) =>
      state?.stateHash === undefined ? 'no answer' : `${state.revision} ${state.stateHash}`,
    );
    const tookMs = Math.round(performance.now() - startedMs);
    if (new Set(told).size === 1 && told[0] !== 'no answer')
      return {
        name,
        ok: true,
        detail: `${told.length} masters at revision ${states[0]!.revision}, hash ${states[0]!.stateHash}, ${tookMs} ms after the clients stopped`,
        findings: [],
      };
    if (tookMs > convergeTimeoutMs) {
      const findings = target.masters.map((master, index) => `${master}: ${told[index]}`);
      return { name, ok: false, detail: `different after ${convergeTimeoutMs} ms`, findings };
    }
    await sleep(100);
  }
}

function healed({ failures, faults }: Nemesis): CheckResult {
  const ok = failures.length === 0;
  return {
    name: 'every fault healed',
    ok,
    detail: ok ? `${faults.length} faults` : `${failures.length} failures`,
    findings: failures.slice(0, 5),
  };
}

function noUnexpectedEnds(target: ChaosTarget): CheckResult {
  const findings = target.unexpectedEnds();
  const ok = findings.length === 0;
  return {
    name: 'no master ended by itself',
    ok,
    detail: ok ? `${target.masters.length} masters` : `${findings.length} did`,
    findings,
  };
}
