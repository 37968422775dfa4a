/**
 * Writes one agent's reports as that node's user. All updates of a batch are issued together and share Raft rounds. The
 * batch completes when every update is applied or permanently rejected, so an acknowledgement is final. Agents resend
 * all pod statuses in every new session, so a status that is known to be unchanged is not written.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Event, Node, NodeStatus, Pod, PodStatus } from '../api/generated/types/core-v1.ts';
import { ApiError, isReason } from '../api/status.ts';
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import {
  StatusUpdate_Kind as Kind,
  type StatusBatch,
  type StatusRefusal,
  type StatusUpdate,
} from '../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import type { AssignmentSource } from './assignment-source.ts';
import { groupEvents } from './event-groups.ts';
import type { NodeStatusKeeper } from './node-status-keeper.ts';
import { isDefinite, type RetryOptions, retry } from './retry.ts';
import { mergePodStatus, revivesPod } from './status-merge.ts';

export type Refusal = Pick<StatusRefusal, 'index' | 'reason' | 'message'>;

export interface StatusWriterOptions extends RetryOptions {
  readonly client: ApiClient;
  readonly source: Pick<AssignmentSource, 'pod' | 'podsRevision' | 'node'>;
  readonly nodeStatus: Pick<NodeStatusKeeper, 'report'>;
  readonly nodeName: string;
}

export class StatusWriter {
  readonly #options: StatusWriterOptions;
  /**
   * The revision of this writer's last write. A cache that is behind it must not be used to skip a report as unchanged.
   */
  #writtenRevision = 0;

  constructor(options: StatusWriterOptions) {
    this.#options = options;
  }

  /**
   * Returns the permanently rejected updates.
   *
   * @throws DispatchError if the session is fenced, or the last transient failure once the signal has aborted
   */
  async write(batch: StatusBatch): Promise<Refusal[]> {
    const inBulk = this.#createEvents(batch.updates);
    const results = await Promise.all(
      batch.updates.map(async (update, index) => {
        const isCreated = inBulk.get(update);
        return isCreated && (await isCreated) ? undefined : this.#settle(update, index);
      }),
    );
    return results.filter((result) => result !== undefined);
  }

  /**
   * Creates similar events in bulk, since a node that starts many pods reports the same few events for each. An event
   * that fails here is retried individually.
   */
  #createEvents(updates: readonly StatusUpdate[]): Map<StatusUpdate, Promise<boolean>> {
    const { client } = this.#options;
    const created = new Map<StatusUpdate, Promise<boolean>>();
    if (!client.createEvents) return created;
    const byEvent = new Map<Event, StatusUpdate>();
    for (const update of updates) {
      const event = update.kind === Kind.EVENT ? parseOrSkip<Event>(update) : undefined;
      if (event) byEvent.set(event, update);
    }
    for (const { common, occurrences, events } of groupEvents([...byEvent.keys()])) {
      const results = client.createEvents(common, occurrences).catch(() => []);
      const isCreated = async (at: number) => (await results)[at]?.status === 'fulfilled';
      for (const [at, event] of events.entries()) created.set(byEvent.get(event)!, isCreated(at));
    }
    return created;
  }

  async #settle(update: StatusUpdate, index: number): Promise<Refusal | undefined> {
    try {
      await this.#write(update);
      return undefined;
    } catch (error) {
      if (!isDefinite(error) && !isReason(error, 'Conflict')) throw error;
      const { reason, message } = error as ApiError;
      return { index, reason, message };
    }
  }

  #write(update: StatusUpdate): Promise<void> {
    switch (update.kind) {
      case Kind.POD_STATUS:
        return this.#podStatus(update, parse<PodStatus>(update));
      case Kind.POD_GONE:
        return this.#podGone(update);
      case Kind.NODE_STATUS:
        return this.#nodeStatus(update);
      case Kind.MIRROR_POD:
        return this.#mirrorPod(parse<Pod>(update));
      case Kind.EVENT:
        return this.#event(parse<Event>(update));
      default:
        throw new ApiError('BadRequest', `this master does not support status updates of kind ${update.kind}`);
    }
  }

  async #nodeStatus(update: StatusUpdate): Promise<void> {
    await this.#options.nodeStatus.report(parse<NodeStatus>(update));
  }

  async #podStatus(update: StatusUpdate, reported: PodStatus): Promise<void> {
    const { client, source } = this.#options;
    const { namespace, name, uid } = update;
    const mismatch = await retry(this.#options, async (attempt) => {
      let current = attempt === 0 ? source.pod(namespace, name) : undefined;
      // A stale cache may lack the pod, or still hold an earlier pod with the same name.
      if (current?.metadata?.uid !== uid) current = await client.get<Pod>(resources.pods, { namespace, name });
      if (current.metadata?.uid !== uid)
        return new ApiError('Conflict', `pod "${name}" has uid ${current.metadata?.uid}, not ${uid}`);
      this.#requireOwn(current);
      if (revivesPod(current, reported)) return undefined;
      const status = mergePodStatus(current.status, reported);
      if (source.podsRevision >= this.#writtenRevision && isSameStatus(status, current.status)) return undefined;
      const written = await client.update<Pod>(resources.pods, { ...current, status }, 'status');
      this.#writtenRevision = Math.max(this.#writtenRevision, Number(written.metadata?.resourceVersion ?? 0));
      return undefined;
    });
    if (mismatch) throw mismatch;
  }

  async #podGone({ namespace, name, uid }: StatusUpdate): Promise<void> {
    const { client, source } = this.#options;
    await retry(this.#options, async (attempt) => {
      let current = attempt === 0 ? source.pod(namespace, name) : undefined;
      try {
        if (current?.metadata?.uid !== uid) current = await client.get<Pod>(resources.pods, { namespace, name });
        // A new pod has taken the name, so the reported pod is already gone.
        if (current.metadata?.uid !== uid) return;
        this.#requireOwn(current);
        await client.delete(resources.pods, { namespace, name }, { gracePeriodSeconds: 0, preconditions: { uid } });
      } catch (error) {
        if (!isReason(error, 'NotFound')) throw error;
      }
    });
  }

  /** Admission allows a node to create only mirror pods that are bound to itself. */
  async #mirrorPod({ metadata, spec }: Pod): Promise<void> {
    const { client, source, nodeName } = this.#options;
    const { uid: _, ...own } = metadata ?? {};
    await retry(this.#options, async () => {
      const node = source.node(nodeName) ?? (await client.get<Node>(resources.nodes, { name: nodeName }));
      const owner = { apiVersion: 'v1', kind: 'Node', name: nodeName, uid: node.metadata?.uid ?? '', controller: true };
      const mirror: Pod = {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { ...own, ownerReferences: [owner] },
        spec: spec!,
      };
      try {
        await client.create<Pod>(resources.pods, mirror);
      } catch (error) {
        refuseIfFull(error);
        // Ignore AlreadyExists: an earlier attempt probably created the pod. If it is a different pod, the agent
        // notices and requests its deletion.
        if (!isReason(error, 'AlreadyExists')) throw error;
      }
    });
  }

  /**
   * Creates the event, or patches its count and timestamp if it exists. Nodes may not read events, so the patch is
   * unconditional. That is safe because an agent's batches arrive in order and its counts only grow.
   */
  async #event(event: Event): Promise<void> {
    const { client } = this.#options;
    await retry(this.#options, async () => {
      try {
        await client.create<Event>(resources.events, event);
      } catch (error) {
        refuseIfFull(error);
        if (!isReason(error, 'AlreadyExists')) throw error;
        const { count = 1, lastTimestamp } = event;
        // A first occurrence has nothing to patch. It usually exists because an earlier attempt or session created it.
        if (count <= 1) return;
        const { namespace, name = '' } = event.metadata ?? {};
        await client
          .patch<Event>(resources.events, { namespace, name }, 'merge', { count, lastTimestamp })
          .catch((failure: unknown) => {
            refuseIfFull(failure);
            throw failure;
          });
      }
    });
  }

  #requireOwn(pod: Pod): void {
    const { nodeName } = this.#options;
    if (pod.spec?.nodeName === nodeName) return;
    throw new ApiError('Forbidden', `pod "${pod.metadata?.name}" is not assigned to node "${nodeName}"`);
  }
}

/**
 * Turns the store's no-space error into a permanent failure. Retrying would hold back the agent's next batch, and with
 * it the pod deletions that free space.
 */
function refuseIfFull(error: unknown): void {
  if (error instanceof ApiError && (error.cause as { code?: string } | undefined)?.code === 'no-space')
    throw new ApiError('Forbidden', error.message);
}

/** Compares the phase first, which avoids the deep comparison when the phase has changed. */
function isSameStatus(a: PodStatus, b: PodStatus | undefined): boolean {
  return a.phase === b?.phase && isDeepStrictEqual(a, b);
}

const decoder = new TextDecoder();

/** Removes null object members recursively, but not null array elements. Objects without nulls are not copied. */
function withoutNulls(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const record = value as Record<string, unknown>;
  let hasNull = false;
  for (const key in record) {
    const inner = record[key];
    if (inner === null) hasNull = true;
    else if (typeof inner === 'object') record[key] = withoutNulls(inner);
  }
  if (!hasNull || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(record).filter(([, inner]) => inner !== null));
}

/** Returns undefined for an invalid update. It is rejected with the reason later, when it is written individually. */
function parseOrSkip<T>(update: StatusUpdate): T | undefined {
  try {
    return parse<T>(update);
  } catch {
    return undefined;
  }
}

function parse<T>(update: StatusUpdate): T {
  try {
    const text = decoder.decode(update.object);
    const parsed: unknown = JSON.parse(text);
    // The API server drops nulls, so they must not look like a difference. Events are never compared and skip this
    // step.
    const value = update.kind === Kind.EVENT || !text.includes('null') ? parsed : withoutNulls(parsed);
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as T;
  } catch (error) {
    throw new ApiError('BadRequest', `the object of a status update is not valid JSON: ${String(error)}`);
  }
  throw new ApiError('BadRequest', 'the object of a status update is not a JSON object');
}
