/**
 * Detects a prolonged lack of a leader. It reports which masters this one is waiting for, and what to do if they never
 * return.
 */
import type { Logger } from '../../lib/logger.ts';
import type { RaftNode } from '../../raft/types.ts';

/** Far longer than a normal election. */
export const leaderlessMs = 10_000;

/** `blank` means that the master responds but does not report a voter's role, usually because it has lost its data. */
export type Presence = 'answers' | 'silent' | 'blank';

export interface LeaderWatch {
  /** Explains the lack of a leader. Returns undefined while there is a leader, and shortly after it was lost. */
  problem(): string | undefined;
}

export interface LeaderWatchOptions {
  readonly raft: Pick<RaftNode<unknown>, 'leadership' | 'onLeadership'>;
  /** Returns the presence of the other voters, by name. Called only while there is no leader. */
  readonly others: () => Promise<ReadonlyMap<string, Presence>>;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly pauseMs?: number;
}

export function watchForLeader(options: LeaderWatchOptions): LeaderWatch {
  const { raft, others, logger, signal, pauseMs = leaderlessMs } = options;
  let problem: string | undefined;
  let timer: NodeJS.Timeout | undefined;

  const isMissing = () => raft.leadership().leaderId === undefined && !signal.aborted;
  const look = async () => {
    const reason = explainNoLeader(await others());
    if (isMissing()) {
      if (reason !== problem) logger.warn(reason);
      problem = reason;
    }
    timer = undefined;
    plan();
  };
  const plan = () => {
    if (isMissing()) timer ??= setTimeout(() => void look(), pauseMs).unref();
    else {
      clearTimeout(timer);
      timer = undefined;
      problem = undefined;
    }
  };
  const end = raft.onLeadership(plan);
  signal.addEventListener(
    'abort',
    () => {
      end();
      clearTimeout(timer);
    },
    { once: true },
  );
  plan();
  return { problem: () => problem };
}

/** `others` holds all voters except this master, which has its data. Pure. */
export function explainNoLeader(others: ReadonlyMap<string, Presence>): string {
  const named = (presence: Presence) => [...others].filter(([, is]) => is === presence).map(([name]) => name);
  const [answering, silent, blank] = [named('answers'), named('silent'), named('blank')];
  if (others.size === 0) return 'nobody leads yet: this only master is slow to start';
  const all = others.size + 1;
  const needed = Math.floor(all / 2) + 1;
  if (answering.length + 1 >= needed)
    return `nobody leads, though ${answering.join(' and ')} answer${answering.length === 1 ? 's' : ''}: do the masters reach each other at the port for consensus?`;
  const missing = [
    ...(silent.length > 0 ? [`${silent.join(' and ')} ${silent.length === 1 ? 'does' : 'do'} not answer`] : []),
    ...(blank.length > 0 ? [`${blank.join(' and ')} ${blank.length === 1 ? 'has' : 'have'} no data`] : []),
  ];
  return (
    `nobody leads: ${missing.join(', ')}, and ${needed} of ${all} masters with their data are needed. ` +
    'Start the masters that have the data. If their disks are permanently lost, run "trimast recover" on this host to continue with its data'
  );
}
