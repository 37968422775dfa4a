/**
 * Provides the assignment items `trustanchors` and `podcertificates` to the nodes whose pods project them. They are
 * derived from several objects and have no revision of their own, so an agent that resumes is always sent them again.
 */
import type { ClusterTrustBundle, PodCertificateRequest } from '../../api/generated/types/certificates-v1.ts';
import {
  clusterTrustBundles,
  type PodCertificateStatuses,
  parseTrustQuery,
  podCertificateRequests,
} from '../../api/meta/pod-projections.ts';
import { withoutManagedFields } from '../../api/meta/without-managed-fields.ts';
import type { GroupVersionResource } from '../../api/types.ts';
import { Informer, type InformerOptions } from '../../client/informer.ts';
import { type Item, parseItem } from '../items.ts';
import { maxCachedTrustQueries, maxRequestsPerPod } from '../limits.ts';
import { whenNotServed } from '../not-served.ts';
import { selectsBundle, trustAnchors } from './trust-anchors.ts';

export interface ProjectionItemsOptions extends Pick<InformerOptions<unknown>, 'client' | 'clock' | 'logger'> {
  /** The `trustanchors` items that any pod refers to. */
  trustItems(): Iterable<Item>;
  onChanged(item: Item): void;
}

export class ProjectionItems {
  /** Resolves once ClusterTrustBundles and PodCertificateRequests are listed, or known not to be served. */
  ready: Promise<unknown> = Promise.resolve();
  readonly #options: ProjectionItemsOptions;
  readonly #bundles: Informer<ClusterTrustBundle>;
  readonly #requests: Informer<PodCertificateRequest>;
  /** The encoded trust anchors, cached by query name. */
  readonly #encodedAnchors = new Map<string, Uint8Array>();

  constructor(options: ProjectionItemsOptions) {
    this.#options = options;
    const { client, clock, logger } = options;
    const shared = { client, clock, logger, keep: withoutManagedFields };
    this.#bundles = new Informer<ClusterTrustBundle>({ ...shared, resource: clusterTrustBundles });
    this.#requests = new Informer<PodCertificateRequest>({
      ...shared,
      resource: podCertificateRequests,
      indexers: { item: (request) => [itemOfRequest(request)] },
    });
  }

  /** Lists and watches until the signal aborts. */
  start(signal: AbortSignal): void {
    const { client, onChanged, trustItems } = this.#options;
    const bundlesChanged = (...bundles: ClusterTrustBundle[]): void => {
      this.#encodedAnchors.clear();
      for (const item of trustItems()) {
        const query = parseTrustQuery(parseItem(item).name);
        if (bundles.some((bundle) => selectsBundle(query, bundle))) onChanged(item);
      }
    };
    const requestChanged = (request: PodCertificateRequest): void => onChanged(itemOfRequest(request));
    this.#bundles.addHandler({ add: bundlesChanged, update: bundlesChanged, delete: bundlesChanged });
    this.#requests.addHandler({ add: requestChanged, update: requestChanged, delete: requestChanged });
    const listed = (informer: { readonly resource: GroupVersionResource; readonly synced: Promise<boolean> }) =>
      Promise.race([informer.synced, whenNotServed(client, informer.resource, signal)]);
    void this.#bundles.run(signal);
    void this.#requests.run(signal);
    this.ready = Promise.all([listed(this.#bundles), listed(this.#requests)]);
  }

  /** Returns the item's JSON. The caller must have checked that a pod of the node refers to it. */
  resolve(node: string, item: Item): Uint8Array {
    const { resource, name } = parseItem(item);
    return resource === 'trustanchors' ? this.#anchors(name) : encode(this.#statuses(node, item));
  }

  #anchors(queryName: string): Uint8Array {
    let encoded = this.#encodedAnchors.get(queryName);
    if (!encoded) {
      encoded = encode(trustAnchors(parseTrustQuery(queryName), this.#bundles.list()));
      if (this.#encodedAnchors.size >= maxCachedTrustQueries) this.#encodedAnchors.clear();
      this.#encodedAnchors.set(queryName, encoded);
    }
    return encoded;
  }

  #statuses(node: string, item: Item): PodCertificateStatuses {
    const newest = this.#requests
      .byIndex('item', item)
      .filter(({ spec }) => spec.nodeName === node)
      .sort((a, b) => Number(b.metadata?.resourceVersion) - Number(a.metadata?.resourceVersion))
      .slice(0, maxRequestsPerPod);
    return { requests: Object.fromEntries(newest.map(({ metadata, status = {} }) => [metadata?.name, status])) };
  }
}

function itemOfRequest({ metadata, spec }: PodCertificateRequest): Item {
  return `podcertificates/${metadata?.namespace ?? ''}/${spec.podName}`;
}

function encode(value: object): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}
