/**
 * Runs the probes of all containers on a node with one timer, set to the earliest due probe. A container's liveness and
 * readiness probes wait until its startup probe has succeeded. At most {@link MAX_CONCURRENT_PROBES} probes run at a
 * time, and the others are delayed.
 */
import type { Container, Probe } from '../../api/generated/types/core-v1.ts';
import type { Clock } from '../../lib/clock.ts';
import type { ProbeVerdict } from '../pod/types.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { type HandlerResult, runHandler } from './handlers.ts';
import { afterResult, initialProbeState, type ProbeKind, type ProbeState, probeTimeoutMs } from './probe-state.ts';

const MAX_CONCURRENT_PROBES = 64;

export interface ProbeTarget {
  readonly podUid: string;
  readonly containerId: string;
  readonly container: Container;
  readonly startedAtMs: number;
  readonly podIp: string;
  /**
   * The last reported state of this container. A restarted agent continues from it instead of marking the container
   * unready.
   */
  readonly before?: { readonly started: boolean; readonly ready: boolean };
}

export interface ProbeManagerOptions {
  readonly runtime: Runtime;
  readonly clock: Clock;
  /** Called when the verdict of one of the pod's containers changes. */
  readonly onChange: (podUid: string) => void;
  /** Called when a probe fails or succeeds with a warning, so that an event can be recorded. */
  readonly onFailure: (target: ProbeTarget, kind: ProbeKind, result: HandlerResult) => void;
}

interface Entry {
  readonly target: ProbeTarget;
  states: ProbeState[];
  /**
   * The earliest due time among the probes that may run. Cached, because the manager scans all entries after every
   * probe.
   */
  dueAtMs: number;
  readonly inFlight: Set<ProbeKind>;
  readonly counts: Map<ProbeKind, { successes: number; failures: number }>;
  lastFailure: string;
}

const HEALTHY: ProbeVerdict = { started: true, ready: true };

/** The numbers of successful and unsuccessful runs of one probe, for metrics. */
export interface ProbeCount {
  readonly podUid: string;
  readonly container: string;
  readonly kind: ProbeKind;
  readonly successes: number;
  readonly failures: number;
}

export class ProbeManager {
  readonly #options: ProbeManagerOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #byPod = new Map<string, Set<string>>();
  #cancelTimer: (() => void) | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #running = 0;

  constructor(options: ProbeManagerOptions) {
    this.#options = options;
  }

  /** Sets the running containers of a pod to probe. Containers that are already known keep their state. */
  sync(podUid: string, targets: readonly ProbeTarget[]): void {
    const wanted = new Set(targets.map(({ containerId }) => containerId));
    const known = this.#byPod.get(podUid);
    for (const id of known ?? []) {
      if (wanted.has(id)) continue;
      this.#entries.delete(id);
      known?.delete(id);
    }
    for (const target of targets) {
      if (this.#entries.has(target.containerId)) continue;
      const states = statesOf(target, this.#options.clock);
      if (states.length === 0) continue;
      this.#entries.set(target.containerId, {
        target,
        states,
        dueAtMs: earliestDue(states, new Set()),
        inFlight: new Set(),
        counts: new Map(),
        lastFailure: '',
      });
      const ids = this.#byPod.get(podUid) ?? new Set();
      this.#byPod.set(podUid, ids.add(target.containerId));
    }
    if (this.#byPod.get(podUid)?.size === 0) this.#byPod.delete(podUid);
    this.#schedule();
  }

  verdict(containerId: string): ProbeVerdict {
    const entry = this.#entries.get(containerId);
    if (!entry) return HEALTHY;
    const result = (kind: ProbeKind) => entry.states.find((state) => state.kind === kind)?.result;
    const startup = result('startup');
    const started = startup === undefined || startup === 'success';
    const readiness = result('readiness');
    const failed = startup === 'failure' ? 'startup' : result('liveness') === 'failure' ? 'liveness' : undefined;
    const graceS = entry.states.find(({ kind }) => kind === failed)?.probe.terminationGracePeriodSeconds;
    return {
      started,
      ...(graceS !== undefined && { graceS }),
      ready: started && (readiness === undefined || readiness === 'success'),
      ...(failed && {
        unhealthy: `Container ${entry.target.container.name} failed ${failed} probe, will be restarted`,
      }),
    };
  }

  /** Yields the probe counts of the running containers. */
  *counts(): Iterable<ProbeCount> {
    for (const { target, counts } of this.#entries.values()) {
      for (const [kind, count] of counts)
        yield { podUid: target.podUid, container: target.container.name, kind, ...count };
    }
  }

  stop(): void {
    this.#entries.clear();
    this.#byPod.clear();
    this.#cancelTimer?.();
    this.#timerAtMs = Number.POSITIVE_INFINITY;
  }

  #schedule(): void {
    let earliest = Number.POSITIVE_INFINITY;
    for (const { dueAtMs } of this.#entries.values()) if (dueAtMs < earliest) earliest = dueAtMs;
    if (earliest === this.#timerAtMs) return;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#timerAtMs = earliest;
    if (earliest === Number.POSITIVE_INFINITY || this.#running >= MAX_CONCURRENT_PROBES) return;
    const { clock } = this.#options;
    this.#cancelTimer = clock.setTimer(Math.max(0, earliest - clock.monotonicMs()), () => this.#runDue());
  }

  #runDue(): void {
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#options.clock.monotonicMs();
    for (const entry of this.#entries.values()) {
      if (entry.dueAtMs > nowMs) continue;
      for (const state of runnableProbes(entry.states, entry.inFlight)) {
        if (state.dueAtMs <= nowMs && this.#running < MAX_CONCURRENT_PROBES) void this.#run(entry, state);
      }
    }
    this.#schedule();
  }

  async #run(entry: Entry, state: ProbeState): Promise<void> {
    const { target } = entry;
    const { runtime, clock, onChange, onFailure } = this.#options;
    entry.inFlight.add(state.kind);
    entry.dueAtMs = earliestDue(entry.states, entry.inFlight);
    this.#running++;
    const result = await runHandler(state.probe, { runtime, ...target }, probeTimeoutMs(state.probe));
    this.#running--;
    entry.inFlight.delete(state.kind);
    const count = entry.counts.get(state.kind) ?? { successes: 0, failures: 0 };
    count[result.ok ? 'successes' : 'failures']++;
    entry.counts.set(state.kind, count);
    if (this.#entries.get(target.containerId) === entry) {
      const before = JSON.stringify(this.verdict(target.containerId));
      entry.states = entry.states.map((other) =>
        other.kind === state.kind
          ? afterResult(other, result.isUnknown ? undefined : result.ok, clock.monotonicMs())
          : other,
      );
      if (!result.ok || result.isWarning) onFailure(target, state.kind, result);
      if (JSON.stringify(this.verdict(target.containerId)) !== before) onChange(target.podUid);
    }
    entry.dueAtMs = earliestDue(entry.states, entry.inFlight);
    this.#timerAtMs = Number.NaN;
    this.#schedule();
  }
}

/**
 * Returns the probes that are enabled, whether or not they are due: only the startup probe until it has succeeded, then
 * the others. A probe in flight is excluded.
 */
function runnableProbes(states: readonly ProbeState[], inFlight: ReadonlySet<ProbeKind>): ProbeState[] {
  const startup = states.find(({ kind }) => kind === 'startup');
  return states.filter((state) => {
    if (inFlight.has(state.kind)) return false;
    const startupDone = startup === undefined || startup.result === 'success';
    return state.kind === 'startup' ? !startupDone : startupDone;
  });
}

function earliestDue(states: readonly ProbeState[], inFlight: ReadonlySet<ProbeKind>): number {
  return Math.min(...runnableProbes(states, inFlight).map(({ dueAtMs }) => dueAtMs));
}

/**
 * Returns the initial states of the container's probes. Due times use the monotonic clock, so that probes continue when
 * the wall clock is set back.
 */
function statesOf({ container, startedAtMs, before }: ProbeTarget, clock: Clock): ProbeState[] {
  const ageMs = Math.max(0, clock.nowMs() - startedAtMs);
  const states: ProbeState[] = [];
  const { startupProbe, livenessProbe, readinessProbe } = container;
  const add = (kind: ProbeKind, probe: Probe | undefined, held: boolean | undefined) => {
    if (!probe) return;
    const state = initialProbeState(kind, probe, clock.monotonicMs() - ageMs);
    states.push(held ? { ...state, result: 'success' } : state);
  };
  add('startup', startupProbe, before?.started);
  add('liveness', livenessProbe, undefined);
  add('readiness', readinessProbe, before?.ready);
  return states;
}
