/** Fetches and briefly caches the discovery and OpenAPI documents of aggregated API servers. */
import type { Clock } from '../../lib/clock.ts';
import type { Aggregator } from './aggregator.ts';
import { type DiscoveredVersion, fromResourceList } from './merge.ts';
import type { RemoteService } from './remote-services.ts';

const keepMs = 10_000;
const timeoutMs = 5_000;
/** The maximum number of cached documents. */
const maxKept = 1_000;

interface Kept {
  readonly atMs: number;
  readonly value: Promise<unknown>;
}

export class RemoteDocuments {
  readonly #aggregator: Aggregator;
  readonly #clock: Clock;
  readonly #kept = new Map<string, Kept>();

  constructor(aggregator: Aggregator, clock: Clock) {
    this.#aggregator = aggregator;
    this.#clock = clock;
  }

  /** Never rejects. If the document cannot be fetched, the result is marked stale and has no resources. */
  async version(remote: RemoteService): Promise<DiscoveredVersion> {
    const { group, version } = remote;
    try {
      const list = (await this.#json(remote, `/apis/${group}/${version}`)) as object;
      return { version, resources: fromResourceList(list, group, version), freshness: 'Current' };
    } catch {
      return { version, freshness: 'Stale' };
    }
  }

  /** Returns undefined if the document cannot be fetched. */
  async openApi(remote: RemoteService, path: '/openapi/v2' | '/openapi/v3'): Promise<object | undefined> {
    try {
      return (await this.#json(remote, path)) as object;
    } catch {
      return undefined;
    }
  }

  #json(remote: RemoteService, path: string): Promise<unknown> {
    const { uid, resourceVersion } = remote.object.metadata ?? {};
    const key = `${uid} ${resourceVersion} ${path}`;
    const nowMs = this.#clock.monotonicMs();
    const kept = this.#kept.get(key);
    if (kept && nowMs - kept.atMs < keepMs) return kept.value;
    if (this.#kept.size >= maxKept) this.#kept.clear();
    const value = this.#read(remote, path);
    value.catch(() => undefined);
    this.#kept.set(key, { atMs: nowMs, value });
    return value;
  }

  async #read(remote: RemoteService, path: string): Promise<unknown> {
    if (!remote.available) throw new Error('the aggregated API server is not available');
    const { status, body } = await this.#aggregator.fetch(remote, path, AbortSignal.timeout(timeoutMs));
    if (status !== 200) throw new Error(`the aggregated API server responded with status ${status}`);
    return JSON.parse(body.toString());
  }
}
