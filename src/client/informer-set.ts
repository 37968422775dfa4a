/**
 * Provides shared informers, so that the control loops of a leader use one cache and one watch per resource.
 * Metadata-only informers are separate.
 */
import { withoutManagedFields } from '../api/meta/without-managed-fields.ts';
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { Informer } from './informer.ts';
import type { Indexer } from './object-cache.ts';
import { LoopGuard, type ObjectGuard } from './object-guard.ts';
import type { ApiClient, HeadSuffices } from './types.ts';

const metadataSuffix = ' metadata';

export interface InformerSetOptions {
  readonly client: ApiClient;
  readonly signal: AbortSignal;
  readonly logger: Logger;
  /** Passed to every informer, and used by {@link InformerSet.guardFor}; see {@link ObjectGuard}. */
  readonly guard?: ObjectGuard | undefined;
  readonly clock?: Clock | undefined;
  /** See the informer option of the same name. */
  readonly hasBookmarksOnDemand?: boolean | undefined;
  /** The informer option `keep`, by `group/version/resource`. The default keeps everything except `managedFields`. */
  readonly keep?: Readonly<Record<string, (object: TypedObject) => TypedObject>> | undefined;
  /** The informer option `headSuffices`, by `group/version/resource`. */
  readonly headSuffices?: Readonly<Record<string, HeadSuffices>> | undefined;
  /** The informer option `known`, by `group/version/resource`. */
  readonly known?: Readonly<Record<string, () => readonly TypedObject[]>> | undefined;
}

export class InformerSet {
  readonly #options: InformerSetOptions;
  readonly #informers = new Map<string, Informer<TypedObject>>();
  readonly #ends = new Map<string, AbortController>();

  constructor(options: InformerSetOptions) {
    this.#options = options;
  }

  /**
   * Returns the resource's shared informer, and starts it on first use. Indexers with the same name must be equivalent.
   */
  of<T extends TypedObject>(
    resource: GroupVersionResource,
    indexers: Readonly<Record<string, Indexer<T>>> = {},
  ): Informer<T> {
    return this.#start(idOf(resource), resource, indexers, false);
  }

  /** Like {@link of}, but a separate informer that keeps only type and metadata. */
  metadataOf(
    resource: GroupVersionResource,
    indexers: Readonly<Record<string, Indexer<TypedObject>>> = {},
  ): Informer<TypedObject> {
    return this.#start(idOf(resource) + metadataSuffix, resource, indexers, true);
  }

  #start<T extends TypedObject>(
    id: string,
    resource: GroupVersionResource,
    indexers: Readonly<Record<string, Indexer<T>>>,
    isMetadataOnly: boolean,
  ): Informer<T> {
    let informer = this.#informers.get(id) as Informer<T> | undefined;
    if (!informer) {
      const { client, logger, clock, signal, keep, headSuffices, known, guard, hasBookmarksOnDemand } = this.#options;
      informer = new Informer<T>({
        client,
        resource,
        logger,
        clock,
        guard,
        hasBookmarksOnDemand,
        // Dropping `managedFields` is safe: an update that omits them leaves them unchanged.
        keep: (keep?.[id] as ((object: T) => T) | undefined) ?? withoutManagedFields,
        known: known?.[id] as (() => readonly T[]) | undefined,
        headSuffices: headSuffices?.[id],
        ...(isMetadataOnly && { keep: metadataOnly, headSuffices: () => true }),
      });
      this.#informers.set(id, informer as unknown as Informer<TypedObject>);
      const end = new AbortController();
      this.#ends.set(id, end);
      void informer.run(AbortSignal.any([signal, end.signal]));
    }
    for (const [name, indexer] of Object.entries(indexers)) informer.addIndexer(name, indexer);
    return informer;
  }

  /** Returns the guard for a loop that processes objects of `resource`; see {@link LoopGuard}. */
  guardFor(loop: string, resource: GroupVersionResource, resume: (key: string) => void): LoopGuard {
    const { guard, signal } = this.#options;
    return new LoopGuard({ guard, signal, loop, resource, resume });
  }

  /** Refreshes the started informers whose resource matches; see {@link Informer.refresh}. */
  refresh(isMeant: (resource: GroupVersionResource) => boolean): void {
    for (const informer of this.#informers.values()) if (isMeant(informer.resource)) informer.refresh();
  }

  /** Stops the resource's informers for all their users. Called when the resource is no longer served. */
  drop(resource: GroupVersionResource): void {
    for (const id of [idOf(resource), idOf(resource) + metadataSuffix]) {
      this.#ends.get(id)?.abort();
      this.#ends.delete(id);
      this.#informers.delete(id);
    }
  }
}

function metadataOnly<T extends TypedObject>({ apiVersion, kind, metadata }: T): T {
  return withoutManagedFields({ apiVersion, kind, metadata } as T);
}

function idOf({ group, version, resource }: GroupVersionResource): string {
  return `${group}/${version}/${resource}`;
}
