/**
 * The interface between consensus and the application. Commands are opaque to Raft.
 *
 * The application (the API thread) owns a {@link StateMachine}; the Raft thread owns the log and the peers. Committed
 * entries reach the state machine in log order, once per process, unless a restored snapshot covers them. A local
 * `propose` resolves with the result of `apply` for its entry, so a proposer always reads its own write.
 */
import type { LifelineEnd } from '../lib/cluster-protocol/lifeline.ts';
import type { MembershipChange, Peer } from './core/types.ts';

export type { MembershipChange, Peer as RaftPeer } from './core/types.ts';

/** An entry that a majority has on disk. */
export interface CommittedEntry {
  readonly index: number;
  readonly term: number;
  /** Empty for entries that Raft itself wrote (a new leader's first entry, membership changes). */
  readonly command: Uint8Array;
}

export interface StateMachine<Result> {
  /**
   * Must be deterministic, so that every replica computes the same result. Called in log order. Throwing terminates the
   * process.
   */
  apply(entry: CommittedEntry): Result;
  /**
   * Returns a command's uncompressed size, which is used to schedule snapshots and to apply a backlog in portions.
   * Defaults to the encoded size.
   */
  bytesOf?(command: Uint8Array): number;
  /** Called once after each batch of `apply` calls; the place to wake watchers. */
  applied(lastIndex: number): void;
  /**
   * Returns the state as of the last applied entry, in chunks of at most 1 MiB. Later changes must not affect the
   * chunks. With `inTurn`, the caller is done with each chunk before it requests the next, so the chunks may share one
   * buffer.
   */
  snapshot(options?: { readonly inTurn: boolean }): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /** Replaces the whole state with the snapshot taken at `index`. */
  restore(chunks: AsyncIterable<Uint8Array>, index: number): Promise<void>;
}

export type ProposalErrorCode =
  /** The proposal will never be committed, so a retry is safe. */
  | 'refused'
  /** Too many proposals or reads are in progress. A rejected proposal will never be committed; retry later. */
  | 'overloaded'
  /** No leader accepted the proposal or confirmed the read in time. A rejected proposal will never be committed. */
  | 'no-leader'
  /** `unknown`: the proposal may or may not be committed. Read before retrying. */
  | 'unknown'
  | 'stopped';

export class ProposalError extends Error {
  override readonly name = 'ProposalError';
  readonly code: ProposalErrorCode;

  constructor(code: ProposalErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export interface CallOptions {
  signal?: AbortSignal | undefined;
  /** The default is {@link defaultProposalTimeoutMs} plus the time of a few synced writes, up to a fixed maximum. */
  timeoutMs?: number | undefined;
}

export const defaultSnapshotBytesPerSecond = 64 << 20;
export const defaultProposalTimeoutMs = 5_000;

export interface Leadership {
  readonly term: number;
  /** Undefined while no leader is known. */
  readonly leaderId: number | undefined;
  /** Whether this member leads and has applied an entry of its own term. */
  readonly isLeader: boolean;
}

export interface RaftStatus extends Leadership {
  readonly memberId: number;
  /** `removed` means that the configuration no longer includes this member. */
  readonly role: 'leader' | 'follower' | 'candidate' | 'pre-candidate' | 'learner' | 'removed';
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly snapshotIndex: number;
  readonly voters: readonly number[];
  /** During joint consensus: the outgoing voters, whose majority is needed too. */
  readonly formerVoters?: readonly number[];
  readonly learners: readonly number[];
  /** On the leader: each peer's replication progress. */
  readonly peers: readonly { readonly id: number; readonly matchIndex: number; readonly active: boolean }[];
  /** The snapshot bytes that this process has received, as a sign of progress. */
  readonly receivedBytes?: number;
  /** The callers recently refused as duplicates of a member. */
  readonly strangers?: readonly Stranger[];
}

/** A member's measurements of its disk and links, refreshed every quarter of a second. */
export interface RaftHealth {
  /**
   * Why writes through this member fail: as leader it cannot commit, its link to the leader is down, or replication
   * from the leader has stalled. Undefined otherwise, and while no leader is known.
   */
  readonly problem?: string | undefined;
  /** Slow disks and bad links, in sentences for operators. */
  readonly warnings: readonly string[];
  /** The typical duration of a synced write, in steps of 10 ms. */
  readonly diskMs: number;
}

/** A connecting peer that uses a member's ID, but has the wrong address or disk. */
export interface Stranger {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  /** `elsewhere`: the member is configured at another address. `replaced`: it was re-added with another disk. */
  readonly why: 'elsewhere' | 'replaced';
}

/** The consensus operations that the store needs. The simulator and unit tests have their own implementations. */
export interface Proposer<Result> {
  /**
   * Resolves once the command is committed and applied on this replica. The proposals of one event loop turn are
   * batched. A follower forwards them to the leader.
   *
   * @throws ProposalError
   */
  propose(command: Uint8Array, options?: CallOptions): Promise<Result>;
  /**
   * Resolves once this replica has applied everything that was committed when the call was made (Raft dissertation,
   * section 6.4). The calls of one event loop turn share one read-index request.
   * @throws ProposalError
   */
  readBarrier(options?: CallOptions): Promise<void>;
  leadership(): Leadership;
  /** Calls the listener on every change of {@link Leadership}. Returns a function that unsubscribes. */
  onLeadership(listener: (leadership: Leadership) => void): () => void;
}

/** A member of the applied configuration. */
export interface RaftMember extends Peer {
  /** A learner receives entries, but neither votes nor counts towards a quorum. */
  readonly learner: boolean;
  /** Whether this learner is promoted automatically. */
  readonly promote?: boolean;
}

/**
 * Identifies the certificate of a removed member. Unless it is refused, that certificate can still be used to claim any
 * member ID.
 */
export interface RemovedPeer {
  /** The common name in its certificate. */
  readonly commonName: string;
  /** The name that it had as a member. */
  readonly name: string;
}

export interface RaftNode<Result> extends Proposer<Result> {
  status(): Promise<RaftStatus>;
  health(): RaftHealth;
  /** Hands leadership to `memberId`, or to the most advanced voter. */
  transferLeadership(memberId?: number, options?: CallOptions): Promise<void>;
  /** Returns the members of the applied configuration, including both sides of a joint one. */
  members(): readonly RaftMember[];
  /** Calls the listener when {@link members} changes. Returns a function that unsubscribes. */
  onMembers(listener: (members: readonly RaftMember[]) => void): () => void;
  /**
   * Resolves with the new members once the change is complete and applied here. A `replace` is complete when the new
   * member votes and the old one is removed (Raft dissertation, chapter 4). The cluster runs one change at a time.
   *
   * @throws ProposalError `refused` with the reason; `unknown` if the change started but missed the deadline, in which
   * case it continues.
   */
  changeMembership(change: MembershipChange, options?: CallOptions): Promise<readonly RaftMember[]>;
  /**
   * Replaces the entries up to the applied `index` with a snapshot, and erases their bytes from this member's files. It
   * first waits for the active followers that still need those entries. Resolves at once if the entries are already
   * erased.
   *
   * @throws ProposalError `stopped`
   */
  forget(index: number): Promise<void>;
  /**
   * For `durationMs`, refuses new and open streams with these certificates, unless a current member has that name. Each
   * call replaces the previous list.
   */
  refusePeers(removed: readonly RemovedPeer[], durationMs: number): void;
  stop(options?: StopOptions): Promise<void>;
}

export interface RaftNodeOptions {
  /** Both IDs are checked on every peer stream, so a member of another cluster is refused. */
  readonly clusterId: string;
  readonly memberId: number;
  /** All initial members, including this one. Ignored once the data directory holds a configuration. */
  readonly members: readonly Peer[];
  /**
   * Joins an existing cluster: the member starts empty and waits for entries, which the leader sends after a
   * `changeMembership`. Only its own name and address in `members` are used, to introduce itself to peers.
   */
  readonly join?: boolean;
  readonly dataDir: string;
  /**
   * A random ID of the data directory, regenerated whenever the data is lost. A member that was added with a disk ID is
   * refused if it presents a different one, unless its configuration may be newer than the peer's. By default there is
   * no disk ID.
   */
  readonly disk?: string;
  readonly listen: { readonly host: string; readonly port: number };
  /** PEM files. Peers must present a certificate of this CA whose subject has the organization `peerOrganization`. */
  readonly tls: {
    readonly caFile: string;
    readonly certFile: string;
    readonly keyFile: string;
    readonly peerOrganization: string;
  };
  /** The interval between the leader's heartbeats; default 50. */
  readonly heartbeatIntervalMs?: number;
  /** Lowest and highest random election timeout; default [150, 300]. */
  readonly electionTimeoutMs?: readonly [number, number];
  /**
   * A snapshot is taken after this many applied entries or bytes; defaults 10,000 and 64 MiB. A large state raises both
   * limits (snapshot-schedule.ts).
   */
  readonly snapshotEveryEntries?: number;
  readonly snapshotEveryBytes?: number;
  /**
   * The minimum number of entries that routine compaction retains before a snapshot; default 5,000. More are retained,
   * up to a limit, while a lagging follower needs them.
   */
  readonly keptEntries?: number;
  /** How long a learner must be caught up before it is promoted automatically; default 1,000. */
  readonly autopilotStableMs?: number;
  /**
   * The rate limit for writing a snapshot or sending it to a peer; default 64 MiB per second. Sending drops to a
   * quarter while entries are queued faster than that peer reads them.
   */
  readonly snapshotBytesPerSecond?: number;
  /** The pause between two scrubs (checks for damage) of the log and the snapshot; default 10 minutes. */
  readonly scrubPauseMs?: number;
  /**
   * Returns the size of the application's heap in bytes. The larger the heap, the longer the application may stall
   * before the leader transfers leadership.
   */
  readonly heapBytes?: () => number;
  /**
   * Lets peers detect the exit of this process at once (src/lib/cluster-protocol/lifeline.ts). The caller creates it
   * with `holdLifeline` on the `listen` host, the Raft thread calls `tieLifeline`, and the caller releases it once the
   * member has started.
   */
  readonly lifeline?: LifelineEnd;
  /** Overrides the Raft thread's entry file in bundles; default worker.ts. */
  readonly workerUrl?: URL;
  /** Overrides the log writer thread's entry file in bundles; default log-writer-thread.ts. */
  readonly logWriterUrl?: URL;
  /** Called for a broken invariant or a disk failure. It must not resume normal work; the default logs and exits. */
  readonly onFatal?: (error: Error) => void;
}

export interface StopOptions {
  /** Converts the log to the layout that older versions read; see log-directory.ts. */
  readonly downgradeLog?: boolean;
}
