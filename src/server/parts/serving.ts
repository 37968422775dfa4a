/** Derives this master's serving state from Raft, and logs each change. */
import { systemClock } from '../../lib/clock.ts';
import { ServingState } from '../serving/serving-state.ts';
import type { Consensus } from './consensus.ts';
import type { MasterContext, Part } from './part.ts';

/**
 * Estimates for a slow election: the number of sequential fsyncs, and the number of election timeouts if there is one
 * split vote.
 */
const fsyncsPerElection = 10;
const timeoutsPerElection = 4;

export interface ServingPart extends Part {
  readonly state: ServingState;
}

export function startServing({ config, load, clusterLogger: logger }: MasterContext, { raft }: Consensus): ServingPart {
  const stopped = new AbortController();
  const state = new ServingState({
    raft,
    clock: systemClock,
    signal: stopped.signal,
    isBusy: () => load.isBusy,
    slowElectionMs: () =>
      fsyncsPerElection * raft.health().diskMs + timeoutsPerElection * (config.electionTimeoutMs ?? 0),
  });
  state.onChange(() => {
    const reason = state.staleReason();
    if (reason === undefined) logger.info('this master is up to date and is serving watches');
    else logger.warn({ reason }, 'this master is closing and refusing watches, so that clients move to another master');
  });
  return { name: 'serving', state, stop: () => stopped.abort() };
}
