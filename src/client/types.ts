/**
 * How everything but the API server itself sees the API: leader loops through an in-process side (`src/apiserver/local-client.ts`),
 * the CLI and others over HTTP (`src/client/http-client.ts`). Every failure is an `ApiError`.
 */

import type { Event, PodCondition } from '../api/generated/types/core-v1.ts';
import type { Status } from '../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import type { Occurrence } from './occurrence.ts';

export interface ObjectKey {
  /** Absent for cluster-scoped kinds. */
  readonly namespace?: string | undefined;
  readonly name: string;
}

export interface ObjectVersion extends ObjectKey {
  readonly resourceVersion: string;
}

export interface GetOptions {
  /** Absent: linearizable. `0`: from memory at once. */
  readonly resourceVersion?: string | undefined;
  /** Such as `scale`: that comes instead of the object. */
  readonly subresource?: string | undefined;
}

export interface ListOptions {
  /** Absent: all namespaces. */
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
  /** Absent: linearizable. `0`: from memory at once. */
  readonly resourceVersion?: string | undefined;
  /** What there was at `resourceVersion`, and nothing later. Absent: no older than that. */
  readonly resourceVersionMatch?: 'Exact' | undefined;
  readonly limit?: number | undefined;
  readonly continue?: string | undefined;
  /** Within a master: of objects for which this is true nobody needs more than the metadata, so that may be all that comes. */
  readonly headSuffices?: HeadSuffices | undefined;
  /** Within a master: nobody needs `managedFields`, so they may be missing. */
  readonly lean?: boolean | undefined;
  /** Within a master: what the caller has already need not be decoded again. */
  readonly known?: KnownObjects | undefined;
  /** Of a watch within a master: what the caller has under `namespace/name`, so that an object that is deleted need not be decoded again. */
  readonly cached?: ((key: string) => TypedObject | undefined) | undefined;
  /** Of a watch within a master: how often it says up to where it has told everything; default once a minute. */
  readonly bookmarkIntervalMs?: number | undefined;
  /** Of a watch within a master: once it is open, this receives a function that queues a bookmark at once. */
  readonly offerBookmarks?: ((sendBookmark: () => void) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The object of the listed kind that was written at that revision, as far as it is known. */
export type KnownObjects = (revision: number) => TypedObject | undefined;

export type HeadSuffices = (head: TypedObject) => boolean;

export interface ListResult<T> {
  readonly items: T[];
  readonly resourceVersion: string;
  readonly continue?: string | undefined;
}

export type WatchEvent<T> =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'; readonly object: T }
  | { readonly type: 'BOOKMARK'; readonly object: TypedObject }
  | { readonly type: 'ERROR'; readonly object: Status };

/** `apply`: server-side apply of a configuration; needs a `fieldManager`, and creates what is not there. */
export type PatchType = 'json' | 'merge' | 'strategic' | 'apply';

export interface PatchOptions {
  /** Who owns the fields from now on; absent: the client's own name. */
  readonly fieldManager?: string | undefined;
  /** Of an apply: takes over what others own, instead of failing with `Conflict`. */
  readonly force?: boolean | undefined;
}

export interface Preconditions {
  readonly uid?: string | undefined;
  readonly resourceVersion?: string | undefined;
}

export interface DeleteOptions {
  readonly gracePeriodSeconds?: number | undefined;
  readonly propagationPolicy?: 'Background' | 'Foreground' | 'Orphan' | undefined;
  readonly preconditions?: Preconditions | undefined;
}

/**
 * Writes of one turn of the event loop share one round of consensus: issue them together (`Promise.all`) and never one by one in a loop.
 * Objects returned by `list` and `watch` may be shared with other readers: copy before changing.
 */
export interface ApiClient {
  get<T extends TypedObject>(resource: GroupVersionResource, key: ObjectKey, options?: GetOptions): Promise<T>;
  list<T extends TypedObject>(resource: GroupVersionResource, options?: ListOptions): Promise<ListResult<T>>;
  /** Ends when `signal` aborts, or with a last ERROR event. `resourceVersion` is where the list ended. */
  watch<T extends TypedObject>(resource: GroupVersionResource, options: ListOptions): AsyncIterable<WatchEvent<T>>;
  create<T extends TypedObject>(resource: GroupVersionResource, object: T): Promise<T>;
  /**
   * So many of an object with a `generateName`. Each settles by itself, but after a failure it may be that no more are tried. Within a master
   * this costs less than as many creates.
   */
  createCopies<T extends TypedObject>(
    resource: GroupVersionResource,
    object: T,
    count: number,
  ): Promise<PromiseSettledResult<T>[]>;
  /** Replaces; conflicts (reason `Conflict`) when `metadata.resourceVersion` is set and stale. */
  update<T extends TypedObject>(resource: GroupVersionResource, object: T, subresource?: string): Promise<T>;
  patch<T extends TypedObject>(
    resource: GroupVersionResource,
    key: ObjectKey,
    type: PatchType,
    patch: unknown,
    subresource?: string,
    options?: PatchOptions,
  ): Promise<T>;
  delete(resource: GroupVersionResource, key: ObjectKey, options?: DeleteOptions): Promise<void>;
  deleteCollection(resource: GroupVersionResource, options: ListOptions & DeleteOptions): Promise<void>;
  /** POST to `/binding`: assigns a pod to a node, once. */
  bind(pod: ObjectKey & { readonly uid?: string | undefined }, nodeName: string): Promise<void>;
  /** POST to `/eviction`: deletes the pod. @throws ApiError TooManyRequests: its disruption budget does not let it go now */
  evict(pod: ObjectKey & { readonly uid?: string | undefined }): Promise<void>;
  /** Within a master: new Events that differ in their occurrences only, for less than as many creates. Each settles by itself. */
  readonly createEvents?:
    | ((common: Event, occurrences: readonly Occurrence[]) => Promise<PromiseSettledResult<unknown>[]>)
    | undefined;
  /** Within a master: removes those of the Events that are unchanged, for less than as many deletes. */
  readonly expireEvents?: ((events: readonly ObjectVersion[]) => Promise<void>) | undefined;
  /** Within a master: gives the pod a condition that says why it goes, and deletes it, in one write. No budget is asked. */
  readonly disrupt?:
    | ((pod: ObjectKey & { readonly uid?: string | undefined }, why: PodCondition) => Promise<void>)
    | undefined;
}

/** What a leader loop is given when this replica begins to lead, and the signal that ends it. */
export interface LeaderContext {
  readonly client: ApiClient;
  /** The same for a controller that writes under its own name, such as `deployment-controller`. Absent in tests: all write as one. */
  readonly clientOf?: ((controller: string) => ApiClient) | undefined;
  readonly term: number;
  /** Whether there is more to do at the moment than can wait, such as telling what was done; default no. */
  readonly isBusy?: (() => boolean) | undefined;
  readonly signal: AbortSignal;
}
