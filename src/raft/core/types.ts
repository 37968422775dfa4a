/**
 * The types of the consensus core: entries, messages and durable state. Terms and indexes are integers below 2^48; 0
 * means none.
 */

/**
 * A new leader writes an `empty` entry to commit earlier ones. A `command` belongs to the application. A
 * `configuration` is encoded as in configuration.ts. A `change` requests a membership change; it appears only in
 * proposals, never in the log.
 */
export type EntryKind = 'empty' | 'command' | 'configuration' | 'change';

export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  /**
   * The random ID of the proposing process, and the proposal's sequence number in it; 0 for Raft's own entries. Opaque
   * to the core.
   */
  readonly origin: number;
  readonly sequence: number;
  readonly command: Uint8Array;
  /** Covers command, origin and sequence, and is computed by the proposer. Only the codec reads it. */
  readonly checksum?: number | undefined;
}

/** An entry before the leader assigns its index and term. */
export type ProposedEntry = Pick<Entry, 'kind' | 'origin' | 'sequence' | 'command' | 'checksum'>;

/** Must be on disk before any message that depends on it is sent. `commit` may lag behind the actual commit index. */
export interface HardState {
  readonly term: number;
  /** The candidate that this member voted for in `term`, or 0. */
  readonly vote: number;
  readonly commit: number;
}

/** Describes a snapshot. It covers the log up to and including `index`, whose entry has `term`. */
export interface SnapshotMeta {
  readonly index: number;
  readonly term: number;
  /**
   * The membership as of `index`. Undefined if the directory is new, or was written by a version that kept no
   * configurations in the log.
   */
  readonly configuration?: Configuration | undefined;
}

/** A member as its peers know it. The ID identifies it; its address may change. */
export interface Peer {
  readonly id: number;
  readonly name: string;
  /** host:port of its Raft listener. */
  readonly address: string;
  /**
   * Identifies the data directory with which the peer was added. A peer with another directory has lost its votes, and
   * is not the same member. If absent, any directory is accepted.
   */
  readonly disk?: string;
}

export interface Member extends Peer {
  /** Marks a learner that is promoted automatically once it is caught up. */
  readonly promote?: boolean;
  /** The voter that this learner replaces, in one change, once it is caught up. */
  readonly replaces?: number;
}

/**
 * The cluster's membership (Raft dissertation, chapter 4). A non-empty `outgoing` means joint consensus, in which every
 * decision needs a majority of both sets. Invariant: `members` describes exactly the IDs in the three lists, and a
 * learner is in no other list.
 */
export interface Configuration {
  readonly members: readonly Member[];
  readonly incoming: readonly number[];
  readonly outgoing: readonly number[];
  readonly learners: readonly number[];
}

/** Only one change runs at a time. See planChange (membership.ts) for the reasons to refuse one. */
export type MembershipChange =
  /** With `promote`, the learner becomes a voter automatically once it is caught up. */
  | { readonly type: 'add-learner'; readonly member: Peer; readonly promote?: boolean }
  /** Refused until the learner is caught up. */
  | { readonly type: 'promote'; readonly id: number }
  /**
   * Refused if the remaining voters have no live quorum. `lost` means that the caller at that address has lost the
   * member's data and wants to rejoin; the change is then refused while the member may still be running. Leaders of
   * older versions ignore `lost`.
   */
  | { readonly type: 'remove'; readonly id: number; readonly lost?: { readonly address: string } }
  /** `by` joins as a learner and replaces the voter in one change once it is caught up, even if the leader changes. */
  | { readonly type: 'replace'; readonly id: number; readonly by: Peer }
  /**
   * `moved` is set when the caller at the new address requests the change itself, and describes the end of its log. The
   * change is then refused while the member may still be running at its old address, or if that log may lack
   * acknowledged entries. Older versions omit `lastTerm`.
   */
  | {
      readonly type: 'update-address';
      readonly id: number;
      readonly address: string;
      readonly moved?: { readonly lastIndex: number; readonly lastTerm?: number };
    };

export type MessageType =
  | 'append'
  | 'append-response'
  | 'heartbeat'
  | 'heartbeat-response'
  | 'pre-vote'
  | 'pre-vote-response'
  | 'vote'
  | 'vote-response'
  /** The receiver passes this message to `step` only after the snapshot's content is on its disk. */
  | 'snapshot'
  | 'timeout-now'
  | 'read-index'
  | 'read-index-response'
  | 'transfer-leader';

/** One shape for all types; a field that a type does not use is 0, false or empty. */
export interface Message {
  readonly type: MessageType;
  readonly from: number;
  readonly to: number;
  /**
   * The sender's term, or the candidate's next term in a pre-vote and in a response that grants it. It is 0 in
   * read-index, read-index-response and transfer-leader messages.
   */
  readonly term: number;
  /**
   * Append: the index before the entries. Append response: the acknowledged index or, if rejected, the append's
   * `index`. Votes: the candidate's last index. Read-index response: the read index. Heartbeat and its response: the
   * tick at which the leader sent the heartbeat.
   */
  readonly index: number;
  /**
   * The term of the entry at `index`; in a heartbeat at `commit`, and in a rejected append response at `rejectHint`.
   */
  readonly logTerm: number;
  readonly commit: number;
  readonly entries: readonly Entry[];
  /**
   * In a response: the request is rejected. Heartbeat response: the member is stalled and must not lead. Heartbeat:
   * replication to the receiver has stalled.
   */
  readonly reject: boolean;
  /**
   * Rejected append response: the highest index at which the logs may agree. Heartbeat: the round-trip time to assume,
   * in ticks. Heartbeat response: the expected duration of a synced write, in ticks; 0 from versions that do not
   * measure it.
   */
  readonly rejectHint: number;
  /**
   * Heartbeats: the ReadIndex round. Read-index: the requester's ID for the request. Transfer-leader: the target (0 =
   * any). Votes, pre-votes and their responses: the tick at which the candidate sent the request.
   */
  readonly context: number;
  /**
   * Marks a vote request that is considered even by members that still hear the leader, because the leader itself
   * requested the election.
   */
  readonly force: boolean;
  readonly snapshot: SnapshotMeta | undefined;
}

export type Role = 'leader' | 'follower' | 'candidate' | 'pre-candidate';

export type OutgoingFields = Pick<Message, 'type' | 'to'> & Partial<Message>;

const noEntries: readonly Entry[] = [];

export function message(fields: OutgoingFields & Pick<Message, 'from'>): Message {
  return messageOf(fields.from, fields);
}

/** Always sets the fields in the same order, so that all messages share one object shape in V8. */
export function messageOf(
  from: number,
  {
    type,
    to,
    term = 0,
    index = 0,
    logTerm = 0,
    commit = 0,
    entries = noEntries,
    reject = false,
    rejectHint = 0,
    context = 0,
    force = false,
    snapshot,
  }: OutgoingFields,
): Message {
  return { type, from, to, term, index, logTerm, commit, entries, reject, rejectHint, context, force, snapshot };
}
