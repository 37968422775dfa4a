/** Exposes health check results as metrics for availability SLOs (Kubernetes, "Component SLIs"). */
import { MetricsRegistry } from './registry.ts';

export interface HealthResult {
  readonly name: string;
  readonly type: 'livez' | 'readyz' | 'healthz';
  readonly ok: boolean;
}

export class HealthMetrics {
  readonly #registry = new MetricsRegistry();
  readonly #now = this.#registry.gauge({
    name: 'kubernetes_healthcheck',
    help: 'Whether the health check passes (1) or fails (0).',
    labels: ['name', 'type'],
  });
  readonly #counts = this.#registry.counter({
    name: 'kubernetes_healthchecks_total',
    help: 'Health check results, counted once per scrape.',
    labels: ['name', 'type', 'status'],
  });

  text(results: Iterable<HealthResult>): string {
    for (const { name, type, ok } of results) {
      this.#now.with(name, type).set(ok ? 1 : 0);
      this.#counts.with(name, type, ok ? 'success' : 'error').add();
    }
    return this.#registry.text();
  }
}
