/** A client that writes at a steady pace through kills and elections, and remembers what was acknowledged and when. */
import type { ConfigMap } from '../../src/api/generated/types/core-v1.ts';
import { ApiError } from '../../src/api/status.ts';
import { resources } from '../../src/api/types.ts';
import { HttpClient } from '../../src/client/http-client.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { type Call, noted } from './gaps.ts';

export interface WriteHistory {
  /** The names of the ConfigMaps whose creation was acknowledged. */
  readonly acknowledged: string[];
  /** The time of each acknowledgment, in milliseconds on a monotonic clock. */
  readonly acknowledgedAtMs: number[];
  readonly failures: string[];
  readonly calls: Call[];
}

export function connect(kubeconfigFile: string): HttpClient {
  return new HttpClient(loadKubeconfig(kubeconfigFile));
}

/**
 * Creates ConfigMaps `<prefix>-<n>` in `namespace` in an open loop, so a slow response does not delay the next request.
 * The writer does not retry a failed create, although its HTTP transport may.
 */
export class SteadyWriter {
  readonly history: WriteHistory = { acknowledged: [], acknowledgedAtMs: [], failures: [], calls: [] };
  readonly #client: HttpClient;
  readonly #timer: NodeJS.Timeout;
  readonly #pending = new Set<Promise<void>>();
  #next = 0;

  constructor(kubeconfigFile: string, namespace: string, prefix: string, perSecond: number) {
    this.#client = connect(kubeconfigFile);
    const startedMs = performance.now();
    this.#timer = setInterval(() => {
      const due = Math.floor(((performance.now() - startedMs) * perSecond) / 1000);
      while (this.#next < due) this.#write(namespace, `${prefix}-${this.#next++}`);
    }, 5);
  }

  async stop(): Promise<WriteHistory> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending);
    this.#client.close();
    return this.history;
  }

  #write(namespace: string, name: string): void {
    const object: ConfigMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace, name }, data: { name } };
    const promise = noted(this.history.calls, `create ${name}`, () =>
      this.#client.create(resources.configMaps, object),
    ).then(
      () => {
        this.history.acknowledged.push(name);
        this.history.acknowledgedAtMs.push(performance.now());
      },
      (error: unknown) => {
        // Records every error as a failure, including a conflict between a transport-level retry and its own first
        // attempt, which was written but never acknowledged.
        this.history.failures.push(
          `${name}: ${error instanceof ApiError ? `${error.reason}: ${error.message}` : String(error)}`,
        );
      },
    );
    this.#pending.add(promise);
    void promise.finally(() => this.#pending.delete(promise));
  }
}
