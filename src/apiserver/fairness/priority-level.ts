/**
 * One priority level: its seats in use, and the queues in which requests wait. The non-empty queue with the lowest
 * virtual time (`served`) goes next, so queues share seats evenly regardless of their request rate. The class uses no
 * clock.
 */

import { dealHand } from './shuffle-shard.ts';

export interface LevelLimits {
  /** The seats that the level owns. */
  readonly nominalSeats: number;
  /** How many of the level's seats other levels may borrow while those seats are idle. */
  readonly lendableSeats: number;
  /** How many seats the level may borrow from others. */
  readonly borrowingLimit: number;
  /** If undefined, a request that finds no free seat is rejected. */
  readonly queuing?:
    | { readonly queues: number; readonly handSize: number; readonly queueLengthLimit: number }
    | undefined;
}

/** One request that waits. */
export interface Waiting {
  readonly width: number;
  /** Called when the request may run. Not called if the request is dropped from its queue first. */
  start(): void;
}

interface Queue {
  readonly waiting: Waiting[];
  /** The queue's virtual time: its starting value plus the number of seats dispatched from it. */
  served: number;
}

export class PriorityLevel {
  readonly name: string;
  limits: LevelLimits;
  inUse = 0;
  waitingSeats = 0;
  waitingRequests = 0;
  #queues = new Map<number, Queue>();
  /** The level's virtual time: the `served` value of the queue that was dispatched last. */
  #served = 0;

  constructor(name: string, limits: LevelLimits) {
    this.name = name;
    this.limits = limits;
  }

  /** The number of this level's seats that others may borrow now. */
  get idleLendable(): number {
    const { nominalSeats, lendableSeats } = this.limits;
    return Math.max(0, Math.min(lendableSeats, nominalSeats - this.inUse - this.waitingSeats));
  }

  get borrowed(): number {
    return Math.max(0, this.inUse - this.limits.nominalSeats);
  }

  /**
   * Whether `width` seats are available. `lendable` returns the seats that other levels can lend now. A request that
   * needs more seats than the level has may run when the level is idle.
   */
  fits(width: number, lendable: () => number): boolean {
    const { nominalSeats, borrowingLimit } = this.limits;
    if (this.inUse + width <= nominalSeats || this.inUse === 0) return true;
    return this.inUse + width <= nominalSeats + Math.min(borrowingLimit, lendable() + this.borrowed);
  }

  /** Returns false if the level does not queue, or the flow's queues are full. */
  enqueue(flow: string, request: Waiting): boolean {
    const { queuing } = this.limits;
    if (!queuing) return false;
    const hand = dealHand(flow, queuing.queues, queuing.handSize);
    let shortest = hand[0] ?? 0;
    const length = (index: number) => this.#queues.get(index)?.waiting.length ?? 0;
    for (const index of hand) if (length(index) < length(shortest)) shortest = index;
    if (length(shortest) >= queuing.queueLengthLimit) return false;
    let queue = this.#queues.get(shortest);
    if (!queue) {
      // A queue starts at the current virtual time, so an idle flow accumulates no credit.
      queue = { waiting: [], served: this.#served };
      this.#queues.set(shortest, queue);
    }
    queue.waiting.push(request);
    this.waitingSeats += request.width;
    this.waitingRequests++;
    return true;
  }

  /** Removes a waiting request from its queue. */
  drop(request: Waiting): void {
    for (const [index, queue] of this.#queues) {
      const at = queue.waiting.indexOf(request);
      if (at < 0) continue;
      queue.waiting.splice(at, 1);
      this.#dequeued(index, queue, request);
      return;
    }
  }

  /** Starts waiting requests while seats are available. */
  dispatch(lendable: () => number): void {
    for (;;) {
      let next: [number, Queue] | undefined;
      for (const entry of this.#queues) if (!next || entry[1].served < next[1].served) next = entry;
      if (!next) return;
      const [index, queue] = next;
      const request = queue.waiting[0]!;
      if (!this.fits(request.width, lendable)) return;
      queue.waiting.shift();
      this.#served = queue.served;
      queue.served += request.width;
      this.#dequeued(index, queue, request);
      this.inUse += request.width;
      request.start();
    }
  }

  #dequeued(index: number, queue: Queue, { width }: Waiting): void {
    this.waitingSeats -= width;
    this.waitingRequests--;
    if (queue.waiting.length === 0) this.#queues.delete(index);
  }
}
