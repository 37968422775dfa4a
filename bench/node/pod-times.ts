/** Records when a watching client sees each stage of a pod, as `performance.now()` timestamps. */
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import type { HttpClient } from '../../src/client/http-client.ts';
import type { ListOptions } from '../../src/client/types.ts';

export interface PodTimes {
  createdMs?: number;
  boundMs?: number;
  runningMs?: number;
  readyMs?: number;
  goneMs?: number;
}

export class PodWatch {
  readonly #times = new Map<string, PodTimes>();
  readonly #waiting = new Set<() => void>();
  readonly #abort = new AbortController();
  readonly #done: Promise<void>;
  #failure: unknown;

  constructor(client: HttpClient, options: ListOptions) {
    this.#done = this.#run(client, options).catch((error: unknown) => {
      this.#failure = error;
      this.#tell();
    });
  }

  static async start(client: HttpClient, namespace: string, labelSelector?: string): Promise<PodWatch> {
    const { resourceVersion } = await client.list(resources.pods, { namespace, limit: 1 });
    return new PodWatch(client, { namespace, labelSelector, resourceVersion });
  }

  /** The times of all pods seen so far. */
  get times(): readonly PodTimes[] {
    return [...this.#times.values()];
  }

  of(name: string): PodTimes {
    return this.#times.get(name) ?? {};
  }

  /** Resolves once `condition` is true, checking now and after each watch event. Rejects if the watch fails. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      if (this.#failure) throw this.#failure;
      await new Promise<void>((resolve) => this.#waiting.add(resolve));
    }
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#done;
  }

  /**
   * Watches the pods. kube-apiserver closes a watch that falls behind, so a closed watch is resumed from the last
   * resource version.
   */
  async #run(client: HttpClient, options: ListOptions): Promise<void> {
    const { signal } = this.#abort;
    let { resourceVersion } = options;
    while (!signal.aborted) {
      for await (const event of client.watch<Pod>(resources.pods, { ...options, resourceVersion, signal })) {
        if (event.type === 'ERROR') throw new Error(`the pod watch returned an error: ${JSON.stringify(event.object)}`);
        resourceVersion = event.object.metadata?.resourceVersion;
        if (event.type === 'BOOKMARK') continue;
        this.#note(event.object as Pod, event.type === 'DELETED');
        this.#tell();
      }
    }
  }

  #note({ metadata, spec, status }: Pod, isGone: boolean): void {
    const name = metadata?.name ?? '';
    const nowMs = performance.now();
    const times = this.#times.get(name) ?? {};
    this.#times.set(name, times);
    times.createdMs ??= nowMs;
    if (spec?.nodeName) times.boundMs ??= nowMs;
    if (status?.phase === 'Running') times.runningMs ??= nowMs;
    if (status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True')) times.readyMs ??= nowMs;
    if (isGone) times.goneMs ??= nowMs;
  }

  #tell(): void {
    for (const resolve of this.#waiting) resolve();
    this.#waiting.clear();
  }
}
