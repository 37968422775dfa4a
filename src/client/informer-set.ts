/** One informer per resource, shared by all loops of a leader: one cache, one watch. */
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
  /** For the informers' handlers, and for the loops that work on their objects. */
  readonly guard?: ObjectGuard | undefined;
  readonly clock?: Clock | undefined;
  /** See the informer's option. */
  readonly hasBookmarksOnDemand?: boolean | undefined;
  /** By `group/version/resource`: what of its objects is kept; see the informer's option. Default: all but who owns which fields. */
  readonly keep?: Readonly<Record<string, (object: TypedObject) => TypedObject>> | undefined;
  /** By `group/version/resource`; see the informer's option. */
  readonly headSuffices?: Readonly<Record<string, HeadSuffices>> | undefined;
  /** By `group/version/resource`; see the informer's option. */
  readonly known?: Readonly<Record<string, () => readonly TypedObject[]>> | undefined;
}

export class InformerSet {
  readonly #options: InformerSetOptions;
  readonly #informers = new Map<string, Informer<TypedObject>>();
  readonly #ends = new Map<string, AbortController>();

  constructor(options: InformerSetOptions) {
    this.#options = options;
  }

  /** Starts it on first use. Indexers of the same name must mean the same everywhere. */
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
        // An update without them leaves them as they are.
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

  /** For a loop that works on objects of that resource; see {@link LoopGuard}. */
  guardFor(loop: string, resource: GroupVersionResource, resume: (key: string) => void): LoopGuard {
    const { guard, signal } = this.#options;
    return new LoopGuard({ guard, signal, loop, resource, resume });
  }

  /** Those of the started ones that are meant catch up: see {@link Informer.refresh}. */
  refresh(isMeant: (resource: GroupVersionResource) => boolean): void {
    for (const informer of this.#informers.values()) if (isMeant(informer.resource)) informer.refresh();
  }

  /** Ends it for everybody: its resource is no longer served. */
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
