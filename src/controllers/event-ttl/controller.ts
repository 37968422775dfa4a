/**
 * Deletes Events an hour after their last occurrence, or sooner if there are too many. Events are numerous and of low
 * value, so the controller sweeps periodically instead of watching. Between sweeps it keeps a digest of each Event, so
 * that unchanged Events need not be decoded again.
 */

import type { Event } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ObjectVersion } from '../../client/types.ts';
import { runPeriodically } from '../../lib/async/run-periodically.ts';
import type { ControllerContext } from '../runtime/context.ts';
import type { Runnable } from '../runtime/control-loop.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { cutoffMs, digestOf, expiredEvents } from './plan.ts';

const ttlMs = 60 * 60 * 1000;
const sweepIntervalMs = 60_000;
/**
 * The default number of Events above which a sweep deletes the oldest early. A short-lived pod produces about six
 * Events, and each takes about 0.5 KiB of a master's memory.
 */
const maxEvents = 50_000;
/** The maximum number of Events read or deleted in one batch. */
const batchSize = 500;

export function eventTtlController(
  { client, clock, logger, signal }: ControllerContext,
  most = maxEvents,
): Runnable & { sweep(): Promise<void> } {
  /** The Events of the last sweep, reduced by `digestOf` and keyed by resourceVersion. */
  let digests = new Map<number, Event>();
  return { run, sweep };

  async function run(): Promise<void> {
    await runPeriodically({ intervalMs: sweepIntervalMs, clock, signal, waitsFirst: true }, async () => {
      await sweep().catch((error: unknown) => {
        if (!signal.aborted) logger.warn({ error: String(error) }, 'cannot delete expired events; will retry');
      });
    });
  }

  async function sweep(): Promise<void> {
    const events = await listDigests();
    const expired = expiredEvents(events, cutoffMs(events, clock.nowMs() - ttlMs, most));
    for (let at = 0; at < expired.length && !signal.aborted; at += batchSize)
      await removeAll(expired.slice(at, at + batchSize).map(versionOf));
  }

  async function listDigests(): Promise<Event[]> {
    const listed = new Map<number, Event>();
    const events: Event[] = [];
    const known = (revision: number) => digests.get(revision);
    let next: string | undefined;
    do {
      const options = { limit: batchSize, continue: next, lean: true, known, signal };
      const page = await client.list<Event>(resources.events, options);
      for (const event of page.items) {
        const revision = Number(event.metadata?.resourceVersion);
        const digest = event === known(revision) ? event : digestOf(event);
        listed.set(revision, digest);
        events.push(digest);
      }
      next = page.continue;
    } while (next && !signal.aborted);
    digests = listed;
    return events;
  }

  async function removeAll(events: readonly ObjectVersion[]): Promise<void> {
    await (client.expireEvents?.(events) ?? Promise.all(events.map(remove)));
  }

  async function remove({ namespace, name, resourceVersion }: ObjectVersion): Promise<void> {
    try {
      await client.delete(resources.events, { namespace, name }, { preconditions: { resourceVersion } });
    } catch (error) {
      // Ignore an Event that was deleted or has recurred meanwhile.
      if (!isReason(error, 'NotFound') && !isReason(error, 'Conflict')) throw error;
    }
  }
}

function versionOf({ metadata }: Event): ObjectVersion {
  const { namespace, name = '', resourceVersion = '' } = metadata!;
  return { namespace, name, resourceVersion };
}

/** @deprecated Use {@link eventTtlController}. */
export class EventTtlController extends ReleasedController<ReturnType<typeof eventTtlController>> {
  constructor(context: ReleasedContext) {
    super(context, eventTtlController);
  }

  sweep(): Promise<void> {
    return this.controller.sweep();
  }
}
