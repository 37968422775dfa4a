/**
 * Deletes Events an hour after they last happened, and sooner where there are too many. A sweep instead of a watch: events are many and worth little, and this way the
 * leader never holds them all in memory.
 */
import type { Event } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import { delay } from '../../client/backoff.ts';
import type { ObjectVersion } from '../../client/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import type { Runnable } from '../runtime/control-loop.ts';
import { createdMs, expiredEvents } from './plan.ts';

const ttlMs = 60 * 60 * 1000;
const sweepIntervalMs = 60_000;
/** Pods that come and go have half a dozen each; a master takes half a KiB of memory for one. */
const maxEvents = 50_000;
/** Events read, and at most deleted, at a time. */
const batchSize = 500;

export function eventTtlController({ client, clock, logger, signal }: ControllerContext, most = maxEvents): Runnable {
  return { run };

  async function run(): Promise<void> {
    while (!signal.aborted) {
      await delay(clock, sweepIntervalMs, signal);
      if (signal.aborted) return;
      await sweep().catch((error: unknown) => {
        if (!signal.aborted) logger.warn({ error: String(error) }, 'events not swept, will try again');
      });
    }
  }

  async function sweep(): Promise<void> {
    const left = await removeBefore(clock.nowMs() - ttlMs);
    if (left.length > most) await removeBefore(left.sort((a, b) => a - b)[left.length - most]!);
  }

  /** Returns when each of the others was made. */
  async function removeBefore(beforeMs: number): Promise<number[]> {
    const left: number[] = [];
    // What is younger than that has happened since.
    const headSuffices = (event: TypedObject) => createdMs(event) >= beforeMs;
    let next: string | undefined;
    do {
      const options = { limit: batchSize, continue: next, headSuffices, signal };
      const page = await client.list<Event>(resources.events, options);
      const expired = new Set(expiredEvents(page.items, beforeMs));
      if (expired.size > 0) await removeAll([...expired].map(versionOf));
      for (const event of page.items) if (!expired.has(event)) left.push(createdMs(event));
      next = page.continue;
    } while (next && !signal.aborted);
    return left;
  }

  async function removeAll(events: readonly ObjectVersion[]): Promise<void> {
    await (client.expireEvents?.(events) ?? Promise.all(events.map(remove)));
  }

  async function remove({ namespace, name, resourceVersion }: ObjectVersion): Promise<void> {
    try {
      await client.delete(resources.events, { namespace, name }, { preconditions: { resourceVersion } });
    } catch (error) {
      // Gone already, or it happened again meanwhile.
      if (!isReason(error, 'NotFound') && !isReason(error, 'Conflict')) throw error;
    }
  }
}

function versionOf({ metadata }: Event): ObjectVersion {
  const { namespace, name = '', resourceVersion = '' } = metadata!;
  return { namespace, name, resourceVersion };
}
