/** The store's entry point. `createStore` builds a store, and `types.ts` defines its interface. */
import { randomBytes } from 'node:crypto';
import type { Clock } from '../lib/clock.ts';
import type { Proposer, StateMachine } from '../raft/types.ts';
import type { ApplyResult } from './apply.ts';
import { newestFormat } from './command-codec.ts';
import type { LeaseKeeperOptions } from './lease-keeper.ts';
import { defaultQuota, type Quota } from './quota.ts';
import { ReplicatedStore } from './replicated-store.ts';
import { StoreStateMachine } from './store-state-machine.ts';
import type { Store } from './types.ts';
import type { ValueMemoryOptions } from './value-memory.ts';

export type { ApplyResult } from './apply.ts';
export type { LeaseKeeperOptions } from './lease-keeper.ts';
export type { Quota } from './quota.ts';

export interface StoreOptions {
  /** Times leases and progress notifications with its monotonic time. Default: the system clock. */
  readonly clock?: Clock | undefined;
  /**
   * The default allows a quarter of the memory beyond 512 MiB, between 32 MiB and 8 GiB, and also limits heap use; see
   * `defaultQuota`.
   */
  readonly quota?: Quota | undefined;
  /** Where to spill values that do not fit in memory. By default all values stay in memory. */
  readonly values?: ValueMemoryOptions | undefined;
  /** Returns the newest command format that all members support. Default: the newest that this version supports. */
  readonly knownFormat?: (() => number) | undefined;
  /** Whether all members support compressed batches of commands. Default: false. */
  readonly mayCompress?: (() => boolean) | undefined;
  /** Returns 64 random bits, for lease IDs. */
  readonly randomId?: (() => bigint) | undefined;
}

export interface CreatedStore {
  readonly store: Store;
  /** The state machine to which the Raft node applies the log. */
  readonly stateMachine: StateMachine<ApplyResult>;
  /** Connects the store to Raft. Until then, writes and linearizable reads fail with `unavailable`. */
  attach(proposer: Proposer<ApplyResult>): void;
  /**
   * Revokes expired leases and checkpoints the remaining time of the others, until the signal aborts. Call it when this
   * replica becomes the leader.
   */
  startLeaseKeeper(options: LeaseKeeperOptions): void;
}

export function createStore(options: StoreOptions = {}): CreatedStore {
  const stateMachine = new StoreStateMachine(options.clock, options.values);
  const store = new ReplicatedStore(stateMachine, {
    clock: options.clock,
    quota: options.quota ?? defaultQuota(),
    knownFormat: options.knownFormat ?? (() => newestFormat),
    mayCompress: options.mayCompress,
    randomId: options.randomId ?? (() => randomBytes(8).readBigUInt64BE()),
  });
  return {
    store,
    stateMachine,
    attach: (proposer) => store.attach(proposer),
    startLeaseKeeper: (keeper) => store.startLeaseKeeper(keeper),
  };
}
