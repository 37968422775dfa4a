/**
 * Reports in each LogPipeline's status whether it delivers. All nodes share that status, which lists failing nodes. A
 * node writes it only if its own problem or its count of dropped events differs from the status, or if the status is
 * still empty.
 */

import {
  type LogPipeline,
  type LogPipelineDrops,
  type LogPipelineProblem,
  logPipelines,
  maxDroppingNodes,
} from '../api/log-pipelines/types.ts';
import { isReason } from '../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import { backoffMs } from '../lib/async/backoff.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { metrics } from '../lib/metrics/registry.ts';
import type { DropTotal } from './pipeline-notes.ts';
import { nameOf } from './running-pipeline.ts';

/** The delay before a status write, so that a problem that clears at once is usually not reported. */
const settleMs = 3_000;
const maxRetryMs = 60_000;
const maxProblems = 20;
const maxMessageLength = 500;

const droppedEvents = metrics.counter({
  name: 'trimast_log_events_dropped_total',
  help: 'Log events that a receiver refused permanently, or that were deleted before they were sent.',
  labels: ['namespace', 'pipeline'],
});

export interface StatusApi {
  get<T extends TypedObject>(
    resource: GroupVersionResource,
    name: { namespace?: string | undefined; name: string },
  ): Promise<T>;
  update<T extends TypedObject>(resource: GroupVersionResource, object: T, subresource?: string): Promise<T>;
}

export interface PipelineStatusesOptions {
  readonly node: string;
  /** Returns undefined while the agent is starting. */
  api(): StatusApi | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Known {
  pipeline: LogPipeline;
  problem: string | undefined;
  /** The state that this process last wrote to the status or found there; absent until then. */
  written?: { readonly problem: string | undefined; readonly drops: DropTotal | undefined };
  cancelTimer: (() => void) | undefined;
  failures: number;
  drops?: DropTotal | undefined;
}

export class PipelineStatuses {
  readonly #options: PipelineStatusesOptions;
  readonly #known = new Map<string, Known>();

  constructor(options: PipelineStatusesOptions) {
    this.#options = options;
  }

  /** Records the pipeline's state. `problem` is undefined if it delivers. */
  note(pipeline: LogPipeline, problem: string | undefined): void {
    const known = this.#knownOf(pipeline);
    known.problem = problem;
    if (!known.written || known.written.problem !== problem) this.#writeIn(known, settleMs);
  }

  noteDropped(pipeline: LogPipeline, total: DropTotal): void {
    const { namespace = '', name = '' } = pipeline.metadata;
    const known = this.#knownOf(pipeline);
    droppedEvents.with(namespace, name).add(total.events - (known.drops?.events ?? 0));
    // Log at most once per status write. Omit the reason, which may quote an event, because the agent's own log may go
    // to the same receiver.
    if (known.drops === known.written?.drops)
      this.#options.logger.warn({ pipeline: nameOf(pipeline), total: total.events }, 'log events were dropped');
    known.drops = total;
    this.#writeIn(known, settleMs);
  }

  #knownOf(pipeline: LogPipeline): Known {
    const name = nameOf(pipeline);
    const before = this.#known.get(name);
    const isKnown = before !== undefined && before.pipeline.metadata.uid === pipeline.metadata.uid;
    if (!isKnown) before?.cancelTimer?.();
    const known: Known = isKnown ? before : { pipeline, problem: undefined, cancelTimer: undefined, failures: 0 };
    this.#known.set(name, known);
    return known;
  }

  stop(): void {
    for (const { cancelTimer } of this.#known.values()) cancelTimer?.();
  }

  #writeIn(known: Known, delayMs: number): void {
    known.cancelTimer ??= this.#options.clock.setTimer(delayMs, () => void this.#write(known));
  }

  async #write(known: Known): Promise<void> {
    const { node, api, clock, logger } = this.#options;
    const { problem, pipeline, drops } = known;
    const { namespace, name = '' } = pipeline.metadata;
    try {
      const client = api();
      if (!client) throw new Error('the agent is starting');
      const now = await client.get<LogPipeline & TypedObject>(logPipelines, { namespace, name });
      // Do not write if the pipeline was deleted and created again.
      if (now.metadata.uid !== pipeline.metadata.uid) return;
      const status = statusWith(now.status, { node, problem, drops, now: new Date(clock.nowMs()).toISOString() });
      if (status) await client.update(logPipelines, { ...now, status }, 'status');
      known.written = { problem, drops };
      known.failures = 0;
    } catch (error) {
      // Stop retrying if the pipeline is gone or this node may no longer write its status. The pipeline's next state
      // change starts a new attempt.
      if (isReason(error, 'NotFound') || isReason(error, 'Forbidden')) {
        known.cancelTimer = undefined;
        return;
      }
      logger.debug({ err: error, pipeline: nameOf(pipeline) }, 'cannot write the status of a log pipeline');
      known.failures++;
    }
    known.cancelTimer = undefined;
    const isToTell = !known.written || known.written.problem !== known.problem || known.written.drops !== known.drops;
    // Add jitter, because other nodes retry writes to the same object.
    const delayMs = backoffMs(known.failures, settleMs, maxRetryMs) * (0.5 + Math.random());
    if (isToTell) this.#writeIn(known, delayMs);
  }
}

export interface NodeState {
  readonly node: string;
  readonly problem: string | undefined;
  readonly drops?: DropTotal | undefined;
  /** RFC 3339. */
  readonly now: string;
}

/** Returns the updated status, or undefined if it is already current. Pure. */
export function statusWith(
  status: LogPipeline['status'],
  { node, problem, drops, now }: NodeState,
): LogPipeline['status'] | undefined {
  const old = status?.problems ?? [];
  const own = old.find((one) => one.node === node);
  const message = problem?.slice(0, maxMessageLength);
  const dropped = drops ? dropsWith(status?.dropped, node, drops, now) : status?.dropped;
  if (status?.message && own?.message === message && dropped === status.dropped) return undefined;
  const others = old.filter((one) => one !== own);
  const problems =
    message === undefined ? others : [...others, { node, message, since: own?.since ?? now }].slice(-maxProblems);
  const total = dropped && problems.length === 0 ? ` Dropped events so far: ${dropped.events}.` : '';
  return { message: sentence(problems) + total, ...(dropped && { dropped }), ...(problems.length > 0 && { problems }) };
}

/**
 * Adds this node's drops to the pipeline's total. Each node's count is recorded, which makes a repeated write
 * idempotent.
 */
function dropsWith(old: LogPipelineDrops | undefined, node: string, total: DropTotal, time: string): LogPipelineDrops {
  const shares = old?.nodes ?? [];
  const recorded = shares.find((share) => share.node === node)?.events ?? 0;
  if (old && recorded === total.events) return old;
  // A smaller total means that the node's count has restarted, for example on a new machine with the same name.
  const added = total.events > recorded ? total.events - recorded : total.events;
  const nodes = [...shares.filter((share) => share.node !== node), { node, events: total.events }];
  const reason = total.reason.slice(0, maxMessageLength);
  return { events: (old?.events ?? 0) + added, node, reason, time, nodes: nodes.slice(-maxDroppingNodes) };
}

function sentence(problems: readonly LogPipelineProblem[]): string {
  const [first] = problems;
  if (!first) return 'Delivers.';
  const who = problems.length === 1 ? `Node ${first.node} does` : `${problems.length} nodes do`;
  return `${who} not deliver: ${first.message}`;
}
