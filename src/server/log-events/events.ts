/**
 * Ships Kubernetes Events to LogPipelines from the leader. The last sent revision is stored in a Lease, where the next
 * leader resumes. Events that were sent but not yet recorded there are sent twice, with the same IDs.
 */
import type { Event } from '../../api/generated/types/core-v1.ts';
import { withoutManagedFields } from '../../api/meta/without-managed-fields.ts';
import { isReason } from '../../api/status.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import { Informer } from '../../client/informer.ts';
import type { ApiClient, LeaderContext } from '../../client/types.ts';
import { type ReconcileResult, runWorkers, WorkQueue } from '../../client/work-queue.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { LogRecord } from '../../log-agent/index.ts';
import type { HandOver } from './hand-over.ts';
import { followSource } from './wanted-sources.ts';

const leases = { group: 'coordination.k8s.io', version: 'v1', resource: 'leases' } as const;
const noteKey = { namespace: 'kube-system', name: 'trimast-log-events' } as const;
const revisionAnnotation = 'logs.trimast.io/sent-up-to';
const gatherMs = 1_000;
const retryMs = 5_000;
const maxBatch = 1_000;
/** The maximum number of Events that are queued while no node accepts them. The oldest are dropped first. */
const usualMaxWaiting = 50_000;
const everything = 'events';

export interface LogEventsOptions {
  readonly handOver: HandOver;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Overrides the queue limit, for tests. */
  readonly maxWaiting?: number;
}

export function sendEvents(
  { client, signal }: Pick<LeaderContext, 'client' | 'signal'>,
  options: LogEventsOptions,
): void {
  let ended = new AbortController();
  followSource('events', { client, signal, logger: options.logger }, (isWanted, revision) => {
    ended.abort();
    ended = new AbortController();
    const until = AbortSignal.any([signal, ended.signal]);
    const onFailure = (error: unknown) => options.logger.warn({ err: error }, 'could not send Events to LogPipelines');
    if (isWanted) void follow(client, revision, until, options).catch(onFailure);
    // Drops the stored position, so that a later pipeline gets only new Events.
    else void client.delete(leases, noteKey).catch(() => undefined);
  });
}

async function follow(
  client: ApiClient,
  pipelineRevision: number,
  signal: AbortSignal,
  { handOver, clock, logger, maxWaiting = usualMaxWaiting }: LogEventsOptions,
): Promise<void> {
  // The start is a revision, not a time: this leader may learn of the pipeline late, and an Event's time comes from its
  // reporter's clock.
  const began = (await sentUpTo(client)) ?? pipelineRevision;
  const waiting: Event[] = [];
  const queue = new WorkQueue({ clock, baseDelayMs: retryMs, maxDelayMs: retryMs });
  const informer = new Informer<Event & TypedObject>({
    ...{ client, resource: resources.events, logger, keep: withoutManagedFields },
  });
  const add = (event: Event): void => {
    if (revisionOf(event) <= began) return;
    waiting.push(event);
    if (waiting.length > maxWaiting) waiting.shift();
    queue.addAfter(everything, gatherMs);
  };
  informer.addHandler({ add, update: add });
  void informer.run(signal);
  await informer.synced;
  waiting.sort((a, b) => revisionOf(a) - revisionOf(b));
  const handOverNext = async (): Promise<ReconcileResult | undefined> => {
    // The batch leaves the queue, so that an overflow during the send cannot drop its Events.
    const batch = waiting.splice(0, maxBatch);
    if (batch.length === 0) return undefined;
    try {
      await handOver('event', batch.map(eventRecord), signal);
    } catch (error) {
      waiting.unshift(...batch);
      throw error;
    }
    await note(client, revisionOf(batch.at(-1)!));
    return waiting.length > 0 ? { requeueAfterMs: 0 } : undefined;
  };
  await runWorkers(queue, 1, handOverNext, signal, logger);
}

function revisionOf({ metadata }: Event): number {
  return Number(metadata?.resourceVersion ?? 0);
}

function timeOf({ series, lastTimestamp, eventTime, firstTimestamp, metadata }: Event): number {
  const time = series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? firstTimestamp ?? metadata?.creationTimestamp;
  return Date.parse(time ?? '') || 0;
}

/** Returns the revision that the Lease records as sent, or undefined if none is recorded. */
async function sentUpTo(client: ApiClient): Promise<number | undefined> {
  try {
    const { metadata } = await client.get(leases, noteKey);
    const revision = metadata?.annotations?.[revisionAnnotation];
    return revision === undefined ? undefined : Number(revision);
  } catch (error) {
    if (isReason(error, 'NotFound')) return undefined;
    throw error;
  }
}

async function note(client: ApiClient, revision: number): Promise<void> {
  const metadata = { ...noteKey, annotations: { [revisionAnnotation]: String(revision) } };
  const object = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata } as TypedObject;
  try {
    await client.patch(leases, noteKey, 'merge', { metadata: { annotations: metadata.annotations } });
  } catch (error) {
    if (!isReason(error, 'NotFound')) throw error;
    await client.create(leases, object);
  }
}

/**
 * Converts an Event to a log record. A repeated Event is updated in place, and each version becomes one record. Pure.
 */
export function eventRecord(event: Event): LogRecord {
  const { involvedObject, reason, type, count, source, reportingComponent, message = '', metadata } = event;
  const { kind, namespace, name, uid } = involvedObject ?? {};
  return {
    source: {
      kind: 'event',
      node: source?.host || 'cluster',
      ...(metadata?.namespace !== undefined && { namespace: metadata.namespace }),
      ...(kind === 'Pod' && name !== undefined && { pod: name }),
      ...(kind === 'Pod' && uid !== undefined && { podUid: uid }),
      labels: {},
      annotations: {},
    },
    id: `${metadata?.uid}/${metadata?.resourceVersion}`,
    timeNs: BigInt(timeOf(event)) * 1_000_000n,
    stream: '',
    text: message,
    fields: {
      level: type === 'Normal' ? 'info' : 'warning',
      ...(reason && { reason }),
      ...(count && { count }),
      ...((source?.component || reportingComponent) && { component: source?.component || reportingComponent! }),
      object: `${kind ?? ''} ${namespace ? `${namespace}/` : ''}${name ?? ''}`.trim(),
    },
  };
}
