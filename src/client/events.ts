/**
 * Writes core/v1 Events. A repeat (same object, type, reason and message) increments the `count` of the existing event.
 * Recording never fails or blocks: an event that overflows the queue or cannot be written is dropped.
 */

import type { Event, ObjectReference } from '../api/generated/types/core-v1.ts';
import { timestampOf } from '../api/meta/timestamp.ts';
import { isReason } from '../api/status.ts';
import { resources, type TypedObject } from '../api/types.ts';
import { Debounce } from '../lib/async/debounce.ts';
import { Semaphore } from '../lib/async/semaphore.ts';
import { GenerationalCache } from '../lib/cache/generational-cache.ts';
import { type Clock, systemClock } from '../lib/clock.ts';
import { EventIds } from '../lib/event-id.ts';
import type { Logger } from '../lib/logger.ts';
import { eventWith, type Occurrence } from './occurrence.ts';
import type { ApiClient } from './types.ts';

/**
 * The limit of distinct messages per object and reason within {@link similarMs}. Further ones are combined into one
 * event.
 */
const maxSimilar = 50;
const similarMs = 10 * 60_000;
/**
 * An existing event can be updated this many times in a burst, then once per interval. Each update has the full count.
 */
const updateBurst = 25;
const updateIntervalMs = 60_000;
/** The number of distinct events kept for aggregation. The least recently used events are evicted. */
const maxRemembered = 4_096;
/** The limits of unwritten events, for delayed (normal) and for immediate ones. Further events are dropped. */
const maxPending = { delayed: 25_000, prompt: 5_000 };
const defaultDelayMs = 500;
/** The longest delay of a normal event, even if events keep arriving. */
const maxDelayMs = 15_000;
/** The limit of normal events that are being delayed. Reaching it starts writing them all. */
const maxWaiting = 20_000;
/** The limit of concurrent single writes of delayed events. Bulk calls have their own limit. */
const writtenAtOnce = 32;
/**
 * For a client that supports bulk creation: the number of events per call (a few milliseconds of work), and the number
 * of concurrent calls.
 */
const bulkSize = 128;
const bulksAtOnce = 2;
/** A longer `message` is cut to this length, which is the API's limit for `note`. */
const maxMessageLength = 1_024;

export interface EventRecorderOptions {
  readonly client: ApiClient;
  /** `source.component`, such as `replicaset-controller`. */
  readonly component: string;
  readonly logger: Logger;
  readonly clock?: Clock | undefined;
  /**
   * Normal events are written once none has been queued for this many milliseconds (default 500), or by default after
   * 15 s at most. The delay gives priority to the writes that follow the reported action, and merges repeats into one
   * write. Warnings are not delayed.
   */
  readonly delayMs?: number;
  /** Normal events are also delayed while this returns true, up to the same 15 s. */
  readonly isBusy?: (() => boolean) | undefined;
}

/** The distinct messages that were recorded for one object, type and reason since `sinceMs`. */
interface Similar {
  readonly sinceMs: number;
  readonly messages: string[];
}

interface Remembered {
  /**
   * The name of the Event. It is generated when the event is recorded, not when it is written, because lists order
   * events by name.
   */
  name: string;
  readonly involvedObject: ObjectReference;
  readonly type: string;
  readonly reason: string;
  exists: boolean;
  /** The Unix times of the first and last occurrence, in milliseconds. */
  firstMs: number;
  lastMs: number;
  count: number;
  /** The message of the latest occurrence. It changes only if similar events are combined. */
  message: string;
  /** The rate limiter's state, in monotonic time. Each update advances it by one interval; see {@link updateBurst}. */
  updatesUntilMs: number;
  writing: boolean;
  dirty: boolean;
}

export class EventRecorder {
  readonly #options: EventRecorderOptions;
  readonly #clock: Clock;
  readonly #remembered = new GenerationalCache<string, Remembered>(maxRemembered);
  readonly #similar = new GenerationalCache<string, Similar>(maxRemembered);
  readonly #pending = { delayed: 0, prompt: 0 };
  #dropped = 0;
  readonly #ids = new EventIds();
  readonly #lull: Debounce;
  /** The events that are delayed until `#lull` fires. */
  readonly #waiting: Remembered[] = [];
  readonly #turns = new Semaphore(writtenAtOnce);
  readonly #bulkTurns = new Semaphore(bulksAtOnce);

  constructor(options: EventRecorderOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    const quietMs = options.delayMs ?? defaultDelayMs;
    const onLull = () => this.#release();
    this.#lull = new Debounce({
      clock: this.#clock,
      quietMs,
      mostMs: Math.max(quietMs, maxDelayMs),
      isBusy: options.isBusy,
      onLull,
    });
  }

  /** Records an event about `object`, which needs apiVersion, kind and metadata. */
  record(object: TypedObject, type: 'Normal' | 'Warning', reason: string, message: string): void {
    const { kind, metadata } = object;
    const about = [kind, metadata?.namespace, metadata?.name, metadata?.uid, type, reason].join('\0');
    const isOneOfMany = this.#isOneOfMany(about, message);
    const whole = isOneOfMany ? `(combined from similar events): ${message}` : message;
    const text = whole.length > maxMessageLength ? `${whole.slice(0, maxMessageLength - 1)}…` : whole;
    const key = isOneOfMany ? about : `${about}\0${text}`;
    const entry = this.#remembered.get(key) ?? this.#remember(key, object, type, reason);
    entry.message = text;
    entry.count++;
    entry.lastMs = this.#clock.nowMs();
    if (entry.exists && !entry.dirty && !this.#mayUpdate(entry)) return;
    if (entry.writing) {
      entry.dirty = true;
      return;
    }
    const pace = this.#paceOf(entry);
    if (this.#pending[pace] >= maxPending[pace]) {
      const dropped = ++this.#dropped;
      // Logs only when the number of dropped events is a power of two, so that logging does not add to the overload.
      if ((dropped & (dropped - 1)) === 0)
        this.#options.logger.warn(
          { reason, object: metadata?.name, dropped },
          'dropped an event because too many events are waiting to be written',
        );
      return;
    }
    this.#pending[pace]++;
    entry.writing = true;
    if (pace === 'prompt') void this.#write(entry);
    else if (this.#waiting.push(entry) >= maxWaiting) this.#release();
    else this.#lull.await();
  }

  #mayUpdate(entry: Remembered): boolean {
    const nowMs = this.#clock.monotonicMs();
    const untilMs = Math.max(entry.updatesUntilMs, nowMs) + updateIntervalMs;
    if (untilMs > nowMs + updateBurst * updateIntervalMs) return false;
    entry.updatesUntilMs = untilMs;
    return true;
  }

  #paceOf({ type }: Remembered): keyof typeof maxPending {
    return type === 'Normal' && this.#options.delayMs !== 0 ? 'delayed' : 'prompt';
  }

  /**
   * Whether to combine this event with others that differ only in their message. Without that, a workload that creates
   * 1,000 pods would have 1,000 events.
   */
  #isOneOfMany(about: string, message: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    const similar = this.#similar.get(about);
    if (!similar || nowMs - similar.sinceMs > similarMs) {
      this.#similar.set(about, { sinceMs: nowMs, messages: [message] }, 1);
      return false;
    }
    if (similar.messages.includes(message)) return false;
    if (similar.messages.length >= maxSimilar) return true;
    similar.messages.push(message);
    return false;
  }

  #remember(key: string, { apiVersion, kind, metadata }: TypedObject, type: string, reason: string): Remembered {
    const { name, namespace, resourceVersion, uid } = metadata ?? {};
    const nowMs = this.#clock.nowMs();
    const entry = {
      name: `${name}.${this.#ids.next(nowMs)}`,
      involvedObject: { apiVersion, kind, name, namespace, resourceVersion, uid },
      type,
      reason,
      exists: false,
      firstMs: nowMs,
      lastMs: nowMs,
      count: 0,
      message: '',
      updatesUntilMs: 0,
      writing: false,
      dirty: false,
    };
    this.#remembered.set(key, entry, 1);
    return entry;
  }

  #release(): void {
    this.#lull.cancel();
    const isBulk = this.#options.client.createEvents !== undefined;
    const groups = Map.groupBy(this.#waiting.splice(0), (entry) =>
      isBulk && !entry.exists ? `${namespaceOf(entry)}\0${entry.reason}` : entry,
    );
    for (const alike of groups.values()) {
      if (alike.length === 1) void this.#turns.run(() => this.#write(alike[0]!));
      else
        for (let from = 0; from < alike.length; from += bulkSize)
          void this.#bulkTurns.run(() => this.#createAll(alike.slice(from, from + bulkSize)));
    }
  }

  async #write(entry: Remembered): Promise<void> {
    try {
      do {
        entry.dirty = false;
        await this.#writeOnce(entry);
      } while (entry.dirty);
    } catch (error) {
      this.#failed(entry, error);
    }
    this.#ended(entry);
  }

  /** Creates new events of one namespace and reason in a single call. */
  async #createAll(entries: readonly Remembered[]): Promise<void> {
    for (const entry of entries) entry.dirty = false;
    const results = await this.#options.client.createEvents!(
      this.#commonOf(entries[0]!),
      entries.map(occurrenceOf),
    ).catch((reason: unknown) => entries.map(() => ({ status: 'rejected', reason }) as const));
    for (const [index, entry] of entries.entries()) {
      const result = results[index]!;
      if (result.status === 'rejected') this.#failed(entry, result.reason);
      else entry.exists = true;
      if (result.status === 'fulfilled' && entry.dirty) void this.#turns.run(() => this.#write(entry));
      else this.#ended(entry);
    }
  }

  #failed(entry: Remembered, error: unknown): void {
    // AlreadyExists means that an earlier create succeeded, but its response was lost.
    if (isReason(error, 'AlreadyExists')) entry.exists = true;
    const { reason, involvedObject } = entry;
    this.#options.logger.debug(
      { reason, object: involvedObject.name, error: String(error) },
      'could not write an event',
    );
  }

  #ended(entry: Remembered): void {
    entry.writing = false;
    this.#pending[this.#paceOf(entry)]--;
  }

  async #writeOnce(entry: Remembered): Promise<void> {
    const { client } = this.#options;
    if (entry.exists) {
      const { name, count, message, lastTimestamp } = occurrenceOf(entry);
      const key = { namespace: namespaceOf(entry), name };
      try {
        await client.patch<Event>(resources.events, key, 'merge', { count, message, lastTimestamp });
        return;
      } catch (error) {
        if (!isReason(error, 'NotFound')) throw error;
        const nowMs = this.#clock.nowMs();
        const name = `${entry.involvedObject.name}.${this.#ids.next(nowMs)}`;
        Object.assign(entry, { name, exists: false, firstMs: nowMs, lastMs: nowMs, count: 1 });
      }
    }
    await client.create<Event>(resources.events, eventWith(this.#commonOf(entry), occurrenceOf(entry)));
    entry.exists = true;
  }

  #commonOf(entry: Remembered): Event {
    const { component } = this.#options;
    return {
      apiVersion: 'v1',
      kind: 'Event',
      metadata: { namespace: namespaceOf(entry) },
      involvedObject: {},
      reason: entry.reason,
      type: entry.type,
      source: { component },
      reportingComponent: component,
      reportingInstance: '',
    };
  }
}

const namespaceOf = ({ involvedObject }: Remembered) => involvedObject.namespace ?? 'default';

function occurrenceOf({ name, involvedObject, message, count, firstMs, lastMs }: Remembered): Occurrence {
  return {
    name,
    involvedObject,
    message,
    count,
    firstTimestamp: timestampOf(firstMs),
    lastTimestamp: timestampOf(lastMs),
  };
}
