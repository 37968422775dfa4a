/** The messages between the API thread and the Raft thread. Packs (entry-codec.ts) are transferred, not copied. */
import type { Configuration, SnapshotMeta } from './core/types.ts';
import type { ProposalFailure } from './proposal-tracker.ts';
import type { RaftHealth, RaftNodeOptions, RaftStatus, RemovedPeer } from './types.ts';

/** The logger interface of both threads. The Raft thread's lines are written by the API thread's logger. */
export interface Log {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

export type WorkerData = Omit<RaftNodeOptions, 'workerUrl' | 'logWriterUrl' | 'onFatal' | 'heapBytes'> & {
  readonly logWriterHref?: string | undefined;
  /** The random ID of this process, which marks its proposals in the log. */
  readonly origin: number;
};

export type ToWorker =
  | { readonly type: 'propose'; readonly pack: ArrayBuffer; readonly timeoutsMs: readonly number[] }
  | { readonly type: 'read'; readonly requestId: number; readonly timeoutMs: number }
  | { readonly type: 'applied'; readonly index: number }
  /** The state machine has restored the snapshot named by `opened` or `restore`. */
  | { readonly type: 'restored'; readonly index: number }
  | { readonly type: 'snapshot-taken'; readonly snapshot: SnapshotMeta }
  | { readonly type: 'forget'; readonly requestId: number; readonly index: number }
  | { readonly type: 'transfer'; readonly requestId: number; readonly target: number }
  | { readonly type: 'status'; readonly requestId: number }
  | { readonly type: 'refuse'; readonly removed: readonly RemovedPeer[]; readonly durationMs: number }
  /** `stateBytes` is the size of the latest snapshot. */
  | { readonly type: 'pong'; readonly stateBytes?: number; readonly heapBytes?: number | undefined }
  | { readonly type: 'stop'; readonly downgradeLog?: boolean };

export type FromWorker =
  /** The log is open. If `snapshot.index` is 0, there is no snapshot to restore. */
  | {
      readonly type: 'opened';
      readonly snapshot: SnapshotMeta;
      readonly commitIndex: number;
      /**
       * The snapshot's configuration. If it has none, the bootstrap configuration, which is empty for a joining member.
       */
      readonly configuration: Configuration;
    }
  | { readonly type: 'listening' }
  | { readonly type: 'committed'; readonly pack: ArrayBuffer }
  | { readonly type: 'restore'; readonly snapshot: SnapshotMeta }
  | { readonly type: 'failed'; readonly failures: readonly ProposalFailure[] }
  | { readonly type: 'reads-ready'; readonly requestIds: readonly number[]; readonly index: number }
  | { readonly type: 'reads-failed'; readonly requestIds: readonly number[]; readonly message: string }
  | { readonly type: 'leadership'; readonly term: number; readonly leaderId: number }
  | { readonly type: 'removed' }
  /** `ok` is false if the application must take a newer snapshot and retry. */
  | { readonly type: 'forgotten'; readonly requestId: number; readonly ok: boolean }
  | { readonly type: 'transfer-begun'; readonly requestId: number; readonly begun: boolean }
  | { readonly type: 'status'; readonly requestId: number; readonly status: Omit<RaftStatus, 'isLeader'> }
  | { readonly type: 'log'; readonly level: keyof Log; readonly fields: object; readonly message: string }
  | { readonly type: 'ping'; readonly health?: RaftHealth };
