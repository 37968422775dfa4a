/**
 * A depth-first search for devices that satisfy all requests of some claims at once. Earlier alternatives and earlier
 * devices are preferred. It does no I/O.
 *  Each set of devices is tried once, not in every order. A choice that leaves too few devices for a later request is
 *  undone at once.
 */
import type { DeviceConstraint } from '../../../api/generated/types/resource-v1.ts';
import type { Share } from './capacity.ts';
import type { Effort } from './effort.ts';
import { Ledger } from './ledger.ts';
import type { Offered } from './pools.ts';
import { DeviceUsage } from './usage.ts';

/** The maximum number of devices per claim. */
export const maxDevices = 32;

/** One way to meet a request: `exactly`, or one of `firstAvailable`. */
export interface Alternative {
  /** `request` or `request/subrequest`. */
  readonly name: string;
  /** The devices that match the selectors, have no untolerated taint and are available to this request. */
  readonly candidates: readonly Offered[];
  /** The capacity that this alternative would consume on each candidate that allows multiple allocations. */
  readonly shares?: ReadonlyMap<Offered, Share>;
  readonly count: number;
  /**
   * Whether the request asks for admin access, which may use a device that another claim holds, and consumes no
   * capacity or counters.
   */
  readonly isAdmin: boolean;
  /** The claim's constraints that apply to this alternative. */
  readonly constraints: readonly DeviceConstraint[];
}

export interface Request<A extends Alternative> {
  /** The index of the request's claim. */
  readonly claim: number;
  readonly alternatives: readonly A[];
}

export interface Met<A extends Alternative> {
  readonly claim: number;
  readonly alternative: A;
  readonly devices: Offered[];
}

/**
 * Returns one result per request, or undefined if not all can be satisfied.
 *
 * @throws AllocationError
 */
export function search<A extends Alternative>(
  requests: readonly Request<A>[],
  effort: Effort,
  ledger = new Ledger(new DeviceUsage()),
): Met<A>[] | undefined {
  if (!areEnough(requests)) return undefined;
  const searching = new Search(requests, ledger, effort);
  return searching.meet(0) ? searching.met : undefined;
}

/** A quick check that the exclusive requests have enough candidates in total, even for their smallest alternatives. */
function areEnough(requests: readonly Request<Alternative>[]): boolean {
  const exclusive = requests.filter(
    ({ alternatives }) => !alternatives.some(({ isAdmin, shares }) => isAdmin || (shares?.size ?? 0) > 0),
  );
  const all = new Set(exclusive.flatMap(({ alternatives }) => alternatives.flatMap(({ candidates }) => candidates)));
  const least = exclusive.map(({ alternatives }) => Math.min(...alternatives.map(({ count }) => count)));
  return least.reduce((sum, count) => sum + count, 0) <= all.size;
}

class Search<A extends Alternative> {
  readonly met: Met<A>[] = [];
  readonly #requests: readonly Request<A>[];
  readonly #ledger: Ledger;
  readonly #effort: Effort;
  /** The claims that have chosen each device. */
  readonly #chosen = new Map<Offered, number[]>();
  /** The attribute values of the devices chosen under each constraint. */
  readonly #values = new Map<DeviceConstraint, string[]>();

  constructor(requests: readonly Request<A>[], ledger: Ledger, effort: Effort) {
    this.#requests = requests;
    this.#ledger = ledger;
    this.#effort = effort;
  }

  /** Tries to satisfy the request at `index` and all later ones. */
  meet(index: number): boolean {
    const request = this.#requests[index];
    if (!request) return true;
    const { claim } = request;
    const has = this.met.reduce((sum, one) => sum + (one.claim === claim ? one.devices.length : 0), 0);
    for (const alternative of request.alternatives) {
      if (has + alternative.count > maxDevices) continue;
      this.met.push({ claim, alternative, devices: [] });
      if (this.#choose(index, 0)) return true;
      this.met.pop();
    }
    return false;
  }

  /** Chooses the request's remaining devices from its candidates, starting at `first`. */
  #choose(index: number, first: number): boolean {
    const met = this.met[index]!;
    const { alternative, claim, devices } = met;
    const lacking = alternative.count - devices.length;
    if (lacking === 0) return this.meet(index + 1);
    if (!this.#has(lacking, alternative, claim, first)) return false;
    for (let at = first; at + lacking <= alternative.candidates.length; at++) {
      const offered = alternative.candidates[at]!;
      if (!this.#fits(offered, alternative, claim)) continue;
      this.#take(offered, met);
      if (this.#leavesEnough(index) && this.#choose(index, at + 1)) return true;
      this.#giveBack(offered, met);
      this.#effort.deadEnd();
    }
    return false;
  }

  #leavesEnough(index: number): boolean {
    return this.#requests
      .slice(index + 1)
      .every(({ claim, alternatives }) => alternatives.some((one) => this.#has(one.count, one, claim, 0)));
  }

  /** Whether at least `count` candidates from `first` on fit individually. */
  #has(count: number, alternative: Alternative, claim: number, first: number): boolean {
    let found = 0;
    for (let at = first; at < alternative.candidates.length && found < count; at++)
      if (this.#fits(alternative.candidates[at]!, alternative, claim)) found++;
    return found === count;
  }

  #fits(offered: Offered, { isAdmin, constraints, shares }: Alternative, claim: number): boolean {
    const claims = this.#chosen.get(offered) ?? [];
    const share = shares?.get(offered);
    if (!share && (isAdmin ? claims.includes(claim) : claims.length > 0)) return false;
    if (!isAdmin && !this.#ledger.hasRoom(offered, share)) return false;
    return constraints.every((constraint) => {
      const value = attributeOf(offered, constraint);
      if (value === undefined) return false;
      const others = this.#values.get(constraint) ?? [];
      return constraint.matchAttribute ? value === (others[0] ?? value) : !others.includes(value);
    });
  }

  #take(offered: Offered, { claim, alternative, devices }: Met<A>): void {
    devices.push(offered);
    if (!alternative.isAdmin) this.#ledger.take(offered, alternative.shares?.get(offered));
    push(this.#chosen, offered, claim);
    for (const constraint of alternative.constraints) push(this.#values, constraint, attributeOf(offered, constraint)!);
  }

  #giveBack(offered: Offered, { alternative, devices }: Met<A>): void {
    devices.pop();
    if (!alternative.isAdmin) this.#ledger.giveBack(offered, alternative.shares?.get(offered));
    this.#chosen.get(offered)!.pop();
    for (const constraint of alternative.constraints) this.#values.get(constraint)!.pop();
  }
}

function push<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  if (!lists.get(key)?.push(value)) lists.set(key, [value]);
}

/**
 * Returns a key for the device's value of the constraint's attribute, equal for the same value and type. A device may
 * omit the attribute's domain if it is the driver's name.
 */
function attributeOf({ device, slice }: Offered, constraint: DeviceConstraint): string | undefined {
  const name = constraint.matchAttribute || constraint.distinctAttribute || '';
  const short = name.startsWith(`${slice.driver}/`) ? name.slice(slice.driver.length + 1) : name;
  const attribute = device.attributes?.[name] ?? device.attributes?.[short];
  return attribute && JSON.stringify(attribute);
}
