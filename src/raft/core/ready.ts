/**
 * The work that the core requests from its host. The contract, in this order:
 *
 * 1. `messages` may be sent at once, because they do not depend on unwritten state (for example, a leader's appends
 *    and heartbeats, and pre-votes).
 * 2. `write`: store `snapshot`, `entries` and `hardState` in ONE atomic batch, synced if `mustSync`. The entries
 *    replace the stored log from the first one's index on. A snapshot replaces the whole log.
 * 3. Only when the batch is on disk: send `write.messages` and call `advance()`. Until then, `ready()` returns no
 *    further `write`. It still returns messages, committed entries and reads, so a slow disk delays no heartbeat.
 * 4. If `write.snapshot` is set, restore the state machine from it before applying any later `committed` entries.
 * 5. Apply `committed` to the state machine in order. These entries are all on this member's disk.
 * 6. `reads`: the read with that `context` is safe once the state machine has applied `index`.
 */
import type { Entry, HardState, Message, SnapshotMeta } from './types.ts';

export interface ReadState {
  readonly context: number;
  readonly index: number;
}

export interface ReadyWrite {
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMeta | undefined;
  /**
   * False if at most the commit index changed, which is safe to lose. The commit index is written with other changes,
   * or alone at most once per `commitWriteTicks` (raft.ts).
   */
  readonly mustSync: boolean;
  readonly messages: readonly Message[];
}

export interface Ready {
  readonly messages: readonly Message[];
  readonly committed: readonly Entry[];
  readonly reads: readonly ReadState[];
  readonly write: ReadyWrite | undefined;
}
