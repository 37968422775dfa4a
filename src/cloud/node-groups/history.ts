/**
 * Tracks the machines requested from each group. A machine that does not join in time counts as lost. A failing group
 * backs off and is then tried last, so pending pods get machines from other groups meanwhile. Pure.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { backoffMs } from '../../lib/async/backoff.ts';
import type { NodeGroup } from '../provider.ts';
import { joinedOf, joinMs } from './machines.ts';
import type { KnownGroup } from './plan.ts';

const firstRestMs = 60_000;
const longestRestMs = 30 * 60_000;
/** A master that has not led for this long forgets the history. */
const forgetAfterMs = 60 * 60_000;
/** A machine is observed for at least this long in the current term before it counts as lost. */
const confirmMs = 60_000;

/** A machine that was requested and has no Node. */
interface Awaited {
  /** When the machine was first observed. */
  sinceMs: number;
  /** Whether it has counted as a failure of its group, which it does only once. */
  isCounted?: boolean;
}

/** The history of one group. */
interface Past {
  /** By provider id: machines without a Node. */
  unjoined: ReadonlyMap<string, Awaited>;
  /** Machines included in the group's size that the cloud has not created yet, oldest first. */
  unmade: readonly Awaited[];
  lost: number;
  failures: number;
  /** The message of the last failure. */
  problem: string;
  restsUntilMs: number;
}

export interface LostMachine {
  readonly group: string;
  readonly providerId: string;
}

export class GroupHistory {
  readonly #pasts = new Map<string, Past>();
  #observedMs = 0;

  /**
   * Continues the history in a later term of this master, so that machines count as lost even if leaders change often.
   * The time between its terms does not count, because a machine may have had a Node then.
   */
  resume(nowMs: number): void {
    const gapMs = nowMs - this.#observedMs;
    this.#observedMs = nowMs;
    if (gapMs > forgetAfterMs) this.#pasts.clear();
    for (const machine of [...this.#pasts.values()].flatMap(awaitedOf))
      machine.sinceMs = Math.max(machine.sinceMs + gapMs, nowMs - joinMs + confirmMs);
  }

  /** Updates the history and returns the groups, those with the fewest failures first. */
  observe(groups: readonly NodeGroup[], nodes: readonly Node[], nowMs: number): KnownGroup[] {
    this.#observedMs = nowMs;
    for (const group of groups) this.#observe(group, nodes, nowMs);
    return groups
      .map((group) => {
        const { lost, problem, restsUntilMs } = this.#of(group.id);
        return { ...group, lost, ...(restsUntilMs > nowMs && { problem }) };
      })
      .sort((a, b) => this.#of(a.id).failures - this.#of(b.id).failures);
  }

  /** Returns the machines that exist but have not joined in time. */
  lostMachines(nowMs: number): LostMachine[] {
    return [...this.#pasts].flatMap(([group, { unjoined }]) =>
      [...unjoined].filter(([, machine]) => isLate(machine, nowMs)).map(([providerId]) => ({ group, providerId })),
    );
  }

  failed(group: string, problem: string, nowMs: number): void {
    const past = this.#of(group);
    past.restsUntilMs = nowMs + backoffMs(past.failures++, firstRestMs, longestRestMs);
    past.problem = problem;
  }

  #of(group: string): Past {
    let past = this.#pasts.get(group);
    if (!past) {
      past = { unjoined: new Map(), unmade: [], lost: 0, failures: 0, problem: '', restsUntilMs: 0 };
      this.#pasts.set(group, past);
    }
    return past;
  }

  #observe(group: NodeGroup, nodes: readonly Node[], nowMs: number): void {
    const past = this.#of(group.id);
    const joined = new Set(joinedOf(group, nodes).map(({ spec }) => spec!.providerID!));
    if ([...past.unjoined.keys()].some((id) => joined.has(id))) past.failures = 0;
    const missing = group.providerIds.filter((id) => !joined.has(id));
    past.unjoined = new Map(missing.map((id) => [id, past.unjoined.get(id) ?? { sinceMs: nowMs }]));
    const count = Math.max(0, group.size - group.providerIds.length);
    const known = past.unmade.slice(Math.max(0, past.unmade.length - count));
    past.unmade = [...known, ...Array.from({ length: count - known.length }, () => ({ sinceMs: nowMs }))];
    const lost = awaitedOf(past).filter((machine) => isLate(machine, nowMs));
    if (lost.some(({ isCounted }) => !isCounted))
      this.failed(group.id, `${lost.length} of its machines have not joined within ${joinMs / 60_000} minutes`, nowMs);
    for (const machine of lost) machine.isCounted = true;
    past.lost = lost.length;
  }
}

function awaitedOf({ unjoined, unmade }: Past): Awaited[] {
  return [...unjoined.values(), ...unmade];
}

function isLate({ sinceMs }: Awaited, nowMs: number): boolean {
  return nowMs - sinceMs >= joinMs;
}
