/**
 * What runs only while this replica leads. Each stretch of leadership gets a context of its own: a client whose writes carry the term (the
 * state machine refuses them under any other) and a signal that ends everything that was started.
 *
 * Clients come first: where another replica led before, they have waited for a new leader and come all at once, and the loops have a whole
 * cluster to read. So they begin a moment later, one after the other; what clients and pods wait for is `urgent`.
 */
import { delay } from '../client/backoff.ts';
import type { ApiClient, LeaderContext } from '../client/types.ts';
import { Slices } from '../lib/async/time-slices.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import type { Leadership, Proposer } from '../raft/types.ts';

/** For what clients have waited with. */
export const takeoverPauseMs = 300;
/** After the beginning of another replica's leadership, when there is enough else to do. */
export const preparePauseMs = 3_000;
/** After this replica's own start: whoever restarts masters one by one ends the leader next. */
export const firstPreparePauseMs = 200;

export interface LeaderLoop {
  readonly name: string;
  readonly urgent?: boolean;
  /** While another replica leads: makes the next start a short one. The signal is that of the leadership to come. */
  prepare?(signal: AbortSignal): void;
  start(context: LeaderContext): void | Promise<void>;
}

export interface LeaderLoopsOptions {
  readonly proposer: Pick<Proposer<unknown>, 'leadership' | 'onLeadership'>;
  /** `controller`: under whose name it writes; absent: the leader's. */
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
  /** Of the leadership to come. */
  let next = new AbortController();
  let cancelPreparing: (() => void) | undefined;
  let lastLeaderId: number | undefined;
  let takesOver = false;

  const end = () => {
    if (!current) return;
    logger.info({ term: current.term }, 'leader loops stop');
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
    logger.info({ term }, 'leader loops start');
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
  if (pauseMs > 0) await delay(clock, pauseMs, signal);
  const slices = new Slices();
  for (const loop of loops) {
    if (loop.urgent) continue;
    if (slices.due) await slices.next();
    if (signal.aborted) return;
    void startLoop(loop, context, logger);
  }
}

/** A loop that fails to start while its context still holds is started again; one whose leadership has ended is not. */
export async function startLoop(loop: LeaderLoop, context: LeaderContext, logger: Logger): Promise<void> {
  for (let pauseMs = 100; !context.signal.aborted; pauseMs = Math.min(5_000, pauseMs * 2)) {
    try {
      await loop.start(context);
      return;
    } catch (error) {
      if (context.signal.aborted) return;
      logger.warn({ loop: loop.name, error: String(error), pauseMs }, 'leader loop did not start; trying again');
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }
}
