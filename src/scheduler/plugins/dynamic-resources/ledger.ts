/**
 * Tracks what remains of shared counters and of shared devices' capacity during one search. A device consumes its
 * counters once, however many shares of it are allocated. Each share consumes capacity.
 */
import { quantityOf, type Share } from './capacity.ts';
import type { Offered, SharedCounter } from './pools.ts';
import type { UsageView } from './usage.ts';

export class Ledger {
  readonly #usage: UsageView;
  /** The remaining amounts in `#counters` and `#capacities` are in nano-units, and computed on first use. */
  readonly #counters = new Map<SharedCounter, bigint>();
  readonly #capacities = new Map<Offered, Map<string, bigint>>();
  /** The number of times that this search has taken each device. */
  readonly #taken = new Map<Offered, number>();

  constructor(usage: UsageView) {
    this.#usage = usage;
  }

  /** Whether enough capacity and shared counters remain for the device. An undefined `share` means the whole device. */
  hasRoom(offered: Offered, share: Share | undefined): boolean {
    for (const [name, { nanos }] of share ?? []) if (nanos > this.#capacityLeft(offered).get(name)!) return false;
    if (offered.counters.length === 0 || this.#isCharged(offered)) return true;
    return offered.counters.every(({ counter, amount }) => amount <= this.#counterLeft(counter));
  }

  take(offered: Offered, share: Share | undefined): void {
    this.#charge(offered, share, 1n);
    this.#taken.set(offered, (this.#taken.get(offered) ?? 0) + 1);
  }

  giveBack(offered: Offered, share: Share | undefined): void {
    this.#taken.set(offered, this.#taken.get(offered)! - 1);
    this.#charge(offered, share, -1n);
  }

  #charge(offered: Offered, share: Share | undefined, sign: bigint): void {
    for (const [name, { nanos }] of share ?? []) {
      const left = this.#capacityLeft(offered);
      left.set(name, left.get(name)! - sign * nanos);
    }
    if (this.#isCharged(offered)) return;
    for (const { counter, amount } of offered.counters)
      this.#counters.set(counter, this.#counterLeft(counter) - sign * amount);
  }

  #isCharged(offered: Offered): boolean {
    return (this.#taken.get(offered) ?? 0) > 0 || this.#usage.isUsed(offered.id);
  }

  #counterLeft(counter: SharedCounter): bigint {
    const left =
      this.#counters.get(counter) ??
      counter.consumers.reduce(
        (rest, { id, amount }) => (this.#usage.isUsed(id) ? rest - amount : rest),
        counter.total,
      );
    this.#counters.set(counter, left);
    return left;
  }

  #capacityLeft(offered: Offered): Map<string, bigint> {
    const left =
      this.#capacities.get(offered) ??
      new Map(
        Object.entries(offered.device.capacity ?? {}).map(([name, { value }]) => [
          name,
          quantityOf(value).nanos - this.#usage.consumed(offered.id, name),
        ]),
      );
    this.#capacities.set(offered, left);
    return left;
  }
}
