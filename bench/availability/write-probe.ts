/**
 * Writes to one master at a steady rate, with up to `maxPendingWrites` requests in flight, and records when each
 * acknowledged write started and finished.
 */
import { HttpsTransport } from '../../src/client/https-transport.ts';
import type { ClusterAccess } from '../../src/client/kubeconfig.ts';

export interface AcknowledgedWrite {
  readonly name: string;
  readonly startMs: number;
  readonly endMs: number;
}

const timeoutMs = 30_000;
const maxPendingWrites = 200;

export class WriteProbe {
  /** The writes in the order of acknowledgement, with `performance.now()` timestamps. */
  readonly acknowledged: AcknowledgedWrite[] = [];
  readonly failures: string[] = [];
  readonly #transport: HttpsTransport;
  readonly #timer: NodeJS.Timeout;
  readonly #pending = new Set<Promise<void>>();

  constructor(access: ClusterAccess, prefix: string, intervalMs: number) {
    this.#transport = new HttpsTransport(access);
    let count = 0;
    this.#timer = setInterval(() => {
      if (this.#pending.size >= maxPendingWrites) return;
      const write: Promise<void> = this.#write(`${prefix}-${count++}`).finally(() => this.#pending.delete(write));
      this.#pending.add(write);
    }, intervalMs);
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending);
    this.#transport.close();
  }

  async #write(name: string): Promise<void> {
    const body = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } });
    const startMs = performance.now();
    try {
      await this.#transport.send({ method: 'POST', path: '/api/v1/namespaces/default/configmaps', body, timeoutMs });
      this.acknowledged.push({ name, startMs, endMs: performance.now() });
    } catch (error) {
      this.failures.push(String(error));
    }
  }
}
