/** The types of a chaos run: the store that clients use, the operations that they record, and the target cluster. */
import type { Operation } from '../lib/linearizability/index.ts';

/** A value and the revision at which it was written. */
export interface Held {
  readonly value: string;
  readonly revision: number;
}

export type Request =
  | { readonly type: 'read' }
  /** Succeeds only if the key does not exist. */
  | { readonly type: 'create'; readonly value: string }
  /** Succeeds only if the key exists. */
  | { readonly type: 'update'; readonly value: string }
  | { readonly type: 'delete' }
  /** Succeeds only if the key still holds `expected`. */
  | { readonly type: 'compare-and-set'; readonly expected: Held; readonly value: string };

export interface Reply {
  /** For a write, whether its condition held; if not, nothing changed. For a read, whether the key exists. */
  readonly succeeded: boolean;
  /** The current value, after a read that found the key or a successful write. Undefined after a delete. */
  readonly held?: Held | undefined;
}

export interface Listing {
  readonly revision: number;
  readonly items: ReadonlyMap<string, Held>;
}

export interface WatchedEvent {
  readonly revision: number;
  readonly key: string;
  /** Undefined if the key was deleted. */
  readonly value: string | undefined;
}

/**
 * A failed request. `refused` means that it was not applied and never will be. `unknown` means that it may have been
 * applied, or may be applied later.
 */
export class OutcomeError extends Error {
  override readonly name = 'OutcomeError';
  readonly outcome: 'refused' | 'unknown';

  constructor(outcome: 'refused' | 'unknown', message: string, options?: ErrorOptions) {
    super(message, options);
    this.outcome = outcome;
  }
}

/**
 * One client's connection to a key-value store. It never retries a request. If `perform` or `list` fails, it throws an
 * {@link OutcomeError}.
 */
export interface RegisterStore {
  /** The name of the endpoint, for reports: `lb`, `master-2`. */
  readonly via: string;
  perform(key: string, request: Request): Promise<Reply>;
  list(): Promise<Listing>;
  /**
   * Yields the events after `revision`, in order, until the connection closes.
   * @throws if the watch cannot start or the revision is compacted
   */
  watch(revision: number, signal: AbortSignal): AsyncIterable<WatchedEvent>;
  close(): void;
}

/** Opens connections to one API of the cluster, and manages the run's test data. */
export interface StoreAccess {
  /** For reports: `Kubernetes API`, `etcd API`. */
  readonly name: string;
  /** Opens a separate connection for one client. `index` spreads the clients over the endpoints. */
  open(index: number): RegisterStore;
  /** Opens one connection per endpoint, for the watchers and the final reads. */
  openEach(): RegisterStore[];
  /** Called before the first request. */
  prepare(): Promise<void>;
  /** Removes the data that the run has created. */
  cleanUp(): Promise<void>;
}

export type Outcome = 'done' | 'refused' | 'unknown';

/** One operation of one client, as the checks see it. Times are milliseconds since the run began. */
export interface RecordedOperation extends Operation {
  readonly key: string;
  readonly type: Request['type'];
  readonly outcome: Outcome;
  readonly via: string;
  /** The revision in the reply: that of the write, or that of the value read. */
  readonly revision?: number | undefined;
  /** The value that a create, update or compare-and-set tries to write. */
  readonly value?: string | undefined;
  readonly endMs: number;
  /** Why the operation was refused or has an unknown outcome. */
  readonly reason?: string | undefined;
}

export interface RecordedList {
  readonly via: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly listing: Listing;
}

export interface MasterState {
  readonly role: string;
  readonly term: number;
  readonly revision: number;
  readonly stateHash?: string | undefined;
}

/** The cluster under test and the actions that inject faults. Each method resolves when its action is complete. */
export interface ChaosTarget {
  readonly masters: readonly string[];
  /** Returns why this target cannot inject the fault kind, or undefined if it can. */
  unavailable(kind: FaultKind): string | undefined;
  /** Returns undefined if the master does not respond. */
  state(master: string): Promise<MasterState | undefined>;
  /** Returns one description for each unexpected exit of a master that the target has noticed. */
  unexpectedEnds(): readonly string[];
  kill(master: string): Promise<void>;
  /** Shuts the master down gracefully and waits until it has exited. */
  stop(master: string): Promise<void>;
  /** Resolves when the master's process runs. The master may not be serving yet. */
  start(master: string): Promise<void>;
  pause(master: string): Promise<void>;
  resume(master: string): Promise<void>;
  /** Drops packets on these links between masters. Replaces the previous set of blocked links. */
  block(links: readonly Link[]): Promise<void>;
  /** Degrades the master's network. An undefined `shape` restores it. */
  shape(master: string, shape: LinkShape | undefined): Promise<void>;
  /** Injects a fault into the master's disk. An undefined `fault` restores the disk. */
  disk(master: string, fault: DiskFault | undefined): Promise<void>;
  /** Shifts the master's wall clock. An offset of 0 restores it. */
  clock(master: string, offsetMs: number): Promise<void>;
}

export interface Link {
  readonly from: string;
  readonly to: string;
  /** The percentage of packets that are dropped. Default: 100. */
  readonly lossPercent?: number;
  /** Only IP packets larger than this are dropped, without an ICMP message. */
  readonly mtuBytes?: number;
}

export interface LinkShape {
  /** If true, no packet arrives or leaves, not even those of clients. */
  readonly disconnected?: boolean;
  /** Added to every packet that the master sends. */
  readonly delayMs?: number;
  readonly jitterMs?: number;
  readonly lossPercent?: number;
  readonly reorderPercent?: number;
}

export type DiskFault =
  | { readonly type: 'full' }
  /** Reads succeed; writes and syncs fail with EIO. */
  | { readonly type: 'error' }
  | { readonly type: 'slow'; readonly syncMs: number };

export const faultKinds = [
  'kill',
  'kill-all',
  'restart',
  'rolling-restart',
  'pause',
  'partition',
  'loss',
  'delay',
  'clock',
  'disk-full',
  'disk-error',
  'disk-slow',
  'disk-slow-all',
  'link-delay',
  'one-way-loss',
  'mtu-black-hole',
  'power-off',
] as const;

export type FaultKind = (typeof faultKinds)[number];
