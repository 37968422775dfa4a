/**
 * Tracks how long each NoExecute taint of one node, or of one ResourceClaim's devices, has been in force while eviction
 * was possible.
 * `timeAdded` is unsuitable: kubectl does not set it, and it also ages while no master runs or every node is lost. The
 * times are saved in an annotation on the node or claim, so that the next leader continues from them:
 *
 *     {"seconds":{"KEY=VALUE@TIME_ADDED":120},"isAdmitted":true,"savedAt":"2030-01-01T00:00:00.000Z"}
 *
 * A missing or unreadable annotation counts as zero, which only delays evictions.
 */
import type { Node, Taint } from '../../api/generated/types/core-v1.ts';
import type { Clock } from '../../lib/clock.ts';
import { notReadyTaint, unreachableTaint } from './taints.ts';

export const timersAnnotation = 'trimast.io/eviction-timers';

/** One call of `advance` adds at most this much time, so that a frozen leader does not count its pause. */
const maxStepMs = 2_500;
/**
 * A timer's progress is due to be saved when it has advanced by `minUnsavedMs`, or by `unsavedShare` of its saved value
 * if that is more.
 */
const minUnsavedMs = 10_000;
const unsavedShare = 0.05;
/**
 * A taint without `timeAdded` may have been removed and added again while no leader kept its timer, as after a
 * rollback. Its saved time is therefore continued only for this long after the next save was due.
 */
const maxOverdueMs = 120_000;

/** `run` counts the time, `hold` keeps what was counted, and `reset` forgets it. Pods are evicted only in `run`. */
export type TimerMode = 'run' | 'hold' | 'reset';

interface Timer {
  readonly taint: Taint;
  readonly mode: TimerMode;
  readonly elapsedMs: number;
}

/** Whether the controller sets this taint because the node is not Ready. */
export function isHealthTaint({ key }: Taint): boolean {
  return key === notReadyTaint || key === unreachableTaint;
}

export class TaintTimers {
  /** Whether the rate limit of slowed evictions has admitted this node. */
  isAdmitted: boolean;
  readonly #clock: Pick<Clock, 'nowMs'>;
  #timers = new Map<string, Timer>();
  #inherited: ReadonlyMap<string, number> | undefined;
  #lastStepMs: number | undefined;

  constructor(node: Node, clock: Pick<Clock, 'nowMs'>) {
    const saved = parse(node);
    const ageMs = Math.abs(clock.nowMs() - saved.atMs);
    const isSameTaint = ([id, savedMs]: [string, number]) =>
      !lacksTimeAdded(id) || ageMs < saveStepMs(savedMs) + maxOverdueMs;
    this.#clock = clock;
    this.#inherited = new Map([...saved.elapsedMs].filter(isSameTaint));
    this.isAdmitted = saved.isAdmitted;
  }

  /**
   * Advances the timers to the monotonic time `nowMs`. A timer counts the interval only if it was running at both its
   * start and its end.
   */
  advance(node: Node, modeOf: (taint: Taint) => TimerMode, nowMs: number): void {
    const stepMs = Math.min(maxStepMs, nowMs - (this.#lastStepMs ?? nowMs));
    this.#lastStepMs = nowMs;
    const timers = new Map<string, Timer>();
    for (const taint of node.spec?.taints ?? []) {
      if (taint.effect !== 'NoExecute') continue;
      const id = idOf(taint);
      const old = this.#timers.get(id);
      const mode = modeOf(taint);
      const beforeMs = mode === 'reset' ? 0 : (old?.elapsedMs ?? this.#inherited?.get(id) ?? 0);
      timers.set(id, { taint, mode, elapsedMs: beforeMs + (mode === 'run' && old?.mode === 'run' ? stepMs : 0) });
    }
    this.#timers = timers;
    this.#inherited = undefined;
  }

  /** Returns the taints whose timers are running, each with `timeAdded` set to `nowMs` minus its counted time. */
  inForce(nowMs: number): Taint[] {
    return [...this.#timers.values()]
      .filter(({ mode }) => mode === 'run')
      .map(({ taint, elapsedMs }) => ({ ...taint, timeAdded: new Date(nowMs - elapsedMs).toISOString() }));
  }

  /** The time counted for this taint. Undefined unless its timer runs. */
  runningMs(taint: Taint): number | undefined {
    const timer = this.#timers.get(idOf(taint));
    return timer?.mode === 'run' ? timer.elapsedMs : undefined;
  }

  /**
   * Returns the annotation that the node should get: null to remove it, or undefined to leave it. Progress is saved
   * only while `isCounting`, so that running timers cause no writes unless a pod has time left.
   */
  toSave(node: Node, isCounting: boolean): string | null | undefined {
    const saved = parse(node);
    const elapsedMs = (id: string) => this.#timers.get(id)?.elapsedMs ?? 0;
    const isOutdated = [...saved.elapsedMs].some(([id, savedMs]) => elapsedMs(id) < savedMs);
    const isBehind = [...this.#timers.keys()].some((id) => {
      const savedMs = saved.elapsedMs.get(id) ?? 0;
      // The age counts too, because a new leader's timer lacks the time since the last save.
      const ageMs = savedMs > 0 && lacksTimeAdded(id) ? this.#clock.nowMs() - saved.atMs : 0;
      return elapsedMs(id) - savedMs >= saveStepMs(savedMs) || ageMs >= saveStepMs(savedMs);
    });
    if (!isOutdated && !(isCounting && isBehind) && saved.isAdmitted === this.isAdmitted) return undefined;
    const seconds = [...this.#timers.keys()]
      .map((id) => [id, Math.floor(elapsedMs(id) / 1000)] as const)
      .filter(([, count]) => count > 0);
    if (seconds.length === 0 && !this.isAdmitted) return null;
    const savedAt = new Date(this.#clock.nowMs()).toISOString();
    return JSON.stringify({
      seconds: Object.fromEntries(seconds),
      ...(this.isAdmitted && { isAdmitted: true }),
      savedAt,
    });
  }
}

function saveStepMs(savedMs: number): number {
  return Math.max(minUnsavedMs, unsavedShare * savedMs);
}

function lacksTimeAdded(id: string): boolean {
  return id.endsWith('@');
}

function idOf({ key, value = '', timeAdded = '' }: Taint): string {
  return `${key}=${value}@${timeAdded}`;
}

/**
 * Ten years. Larger saved values are ignored: this controller never writes them, and they could produce an invalid
 * date.
 */
const maxSavedSeconds = 10 * 365 * 86_400;

function parse({ metadata }: Node): { elapsedMs: Map<string, number>; isAdmitted: boolean; atMs: number } {
  try {
    const { seconds = {}, isAdmitted, savedAt } = JSON.parse(metadata?.annotations?.[timersAnnotation] ?? '{}');
    const entries = Object.entries(seconds).flatMap(([id, count]): [string, number][] =>
      typeof count === 'number' && count > 0 && count < maxSavedSeconds ? [[id, count * 1000]] : [],
    );
    return { elapsedMs: new Map(entries), isAdmitted: isAdmitted === true, atMs: Date.parse(savedAt) };
  } catch {
    // Another client wrote an invalid annotation. The next save replaces it.
    return { elapsedMs: new Map(), isAdmitted: false, atMs: Number.NaN };
  }
}
