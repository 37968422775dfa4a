/**
 * Runs the loops that are active only while this master is leader. Each term of leadership gets its own context: a
 * client whose writes are fenced by the term (the state machine refuses them in any other), and a signal that aborts
 * when the leadership ends.
 *
 * After a failover, the waiting clients all arrive at once, and the loops must read the whole cluster. To serve clients
 * first, the loops start after a short pause and yield to the event loop in between. Loops marked `urgent` start at
 * once.
 */
import type { ApiClient, LeaderContext } from '../client/types.ts';
import { nextBackoffMs } from '../lib/async/backoff.ts';
import { sleep } from '../lib/async/sleep.ts';
import { Slices } from '../lib/async/time-slices.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import type { Leadership, Proposer } from '../raft/types.ts';

/** The pause after a failover, in which the requests that clients have queued are served. */
export const takeoverPauseMs = 300;
/**
 * The delay before a follower calls the loops' `prepare` after a leader change, because masters are busy right after
 * one.
 */
export const preparePauseMs = 3_000;
/**
 * The shorter delay before `prepare` after this master's own start, because a rolling restart may stop the leader next.
 */
export const firstPreparePauseMs = 200;

export interface LeaderLoop {
  readonly name: string;
  readonly urgent?: boolean;
  /** Called on a follower to make the next `start` fast. `signal` belongs to the next term of leadership. */
  prepare?(signal: AbortSignal): void;
  start(context: LeaderContext): void | Promise<void>;
}

export interface LeaderLoopsOptions {
  readonly proposer: Pick<Proposer<unknown>, 'leadership' | 'onLeadership'>;
  /**
   * Returns a client fenced by `term`. It writes under the name of `controller`, or of the leader if that is absent.
   */
  readonly clientFor: (term: number, controller?: string) => ApiClient;
  readonly loops: readonly LeaderLoop[];
  readonly isBusy?: LeaderContext['isBusy'];
  readonly clock: Clock;
  readonly logger: Logger;
}

export function runLeaderLoops({ proposer, clientFor, loops, isBusy, clock, logger }: LeaderLoopsOptions): {
  stop(): void;
} {
  let current: { term: number; controller: AbortController } | undefined;
  /** The abort controller for the next term of leadership. */
  let next = new AbortController();
  let cancelPreparing: (() => void) | undefined;
  let lastLeaderId: number | undefined;
  let takesOver = false;

  const end = () => {
    if (!current) return;
    logger.info({ term: current.term }, 'stopping the leader loops');
    current.controller.abort();
    current = undefined;
  };
  const prepareSoon = () => {
    cancelPreparing ??= clock.setTimer(takesOver ? preparePauseMs : firstPreparePauseMs, () => {
      for (const loop of loops) loop.prepare?.(next.signal);
    });
  };

  const follow = (leadership: Leadership) => {
    const { leaderId } = leadership;
    if (leaderId !== undefined && leaderId !== lastLeaderId) {
      takesOver = lastLeaderId !== undefined;
      lastLeaderId = leaderId;
    }
    if (current && (!leadership.isLeader || leadership.term !== current.term)) end();
    if (leaderId !== undefined && !leadership.isLeader) prepareSoon();
    if (!leadership.isLeader || current) return;
    cancelPreparing?.();
    cancelPreparing = undefined;
    const { term } = leadership;
    const controller = next;
    next = new AbortController();
    current = { term, controller };
    logger.info({ term }, 'starting the leader loops');
    const clientOf = (name: string) => clientFor(term, name);
    const context: LeaderContext = { client: clientFor(term), clientOf, term, isBusy, signal: controller.signal };
    void startLoops(loops, context, takesOver ? takeoverPauseMs : 0, clock, logger);
  };

  const unsubscribe = proposer.onLeadership(follow);
  follow(proposer.leadership());
  return {
    stop() {
      unsubscribe();
      cancelPreparing?.();
      end();
      next.abort();
    },
  };
}

async function startLoops(
  loops: readonly LeaderLoop[],
  context: LeaderContext,
  pauseMs: number,
  clock: Clock,
  logger: Logger,
): Promise<void> {
  const { signal } = context;
  for (const loop of loops) if (loop.urgent) void startLoop(loop, context, logger);
  if (pauseMs > 0) await sleep(pauseMs, { clock, signal });
  const slices = new Slices();
  for (const loop of loops) {
    if (loop.urgent) continue;
    if (slices.due) await slices.next();
    if (signal.aborted) return;
    void startLoop(loop, context, logger);
  }
}

/** Starts a loop, and retries with backoff until it starts or leadership ends. */
export async function startLoop(loop: LeaderLoop, context: LeaderContext, logger: Logger): Promise<void> {
  for (let pauseMs = 100; !context.signal.aborted; pauseMs = nextBackoffMs(pauseMs, 5_000)) {
    try {
      await loop.start(context);
      return;
    } catch (error) {
      if (context.signal.aborted) return;
      logger.warn({ loop: loop.name, error: String(error), pauseMs }, 'a leader loop failed to start; retrying');
      await sleep(pauseMs);
    }
  }
}
