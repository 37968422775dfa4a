/** The limits and services that the core provides to the leader's components. */
import type { RaftLog } from './log.ts';
import type { RoundTrips } from './round-trips.ts';
import type { OutgoingFields } from './types.ts';

export interface RaftLimits {
  /** The maximum bytes of entries in one append message; default 1 MiB. A single entry may exceed it. */
  readonly maxMessageBytes: number;
  /** The limits on in-flight appends to one follower; defaults 64 messages and 8 MiB. */
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
  /** The maximum bytes proposed but not committed, beyond which `propose` refuses. Default 64 MiB. */
  readonly maxUncommittedBytes: number;
  /** The maximum bytes of committed entries in one `ready`; default 4 MiB. A single entry may exceed it. */
  readonly maxCommittedBytes: number;
  /** The maximum number of reads waiting for the leader's first commit or for a heartbeat round; default 4,096. */
  readonly maxPendingReads: number;
  /**
   * If true, a new commit index is piggybacked on the next append or heartbeat. It is sent separately only to a
   * follower that waits for it, or when the host calls `tellCommit`. Default false: it is sent at once.
   */
  readonly lazyCommit: boolean;
  /**
   * A process that has run for fewer ticks than this is unlikely to have JIT-compiled the leader's code paths. When the
   * leader's process exits, such a member campaigns after the others, unless they all started even later. Default 0.
   */
  readonly warmAfterTicks: number;
  /**
   * Replication counts as stalled after this many ticks without progress, plus an allowance for disk and network
   * latency. Default 200.
   */
  readonly stallTicks: number;
  /** The longest synced write, in ticks, that timeouts make allowance for. Default 500. */
  readonly maxDiskTicks: number;
}

export interface LeaderHost {
  readonly id: number;
  readonly log: RaftLog;
  readonly limits: RaftLimits;
  readonly roundTrips: RoundTrips;
  /** Returns the ticks since this member started. */
  now(): number;
  /** Returns the current lower and upper bounds of the election timeout. */
  electionTicks(): readonly [number, number];
  /** Returns the expected duration of a synced write on this member. */
  diskTicks(): number;
  /** Returns a random number in [0, 1). */
  random(): number;
  /** Sends a message in the leader's term. */
  send(fields: OutgoingFields): void;
  answerRead(to: number, context: number, index: number): void;
}
