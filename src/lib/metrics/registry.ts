/** A collection of metrics, which it renders in the Prometheus text format (0.0.4) or protobuf format. */
import { Counter, type Described, Gauge, Histogram, type HistogramDescribed, type Metric, Sampled } from './metric.ts';
import { encodeFamilies } from './protobuf-format.ts';

export const textContentType = 'text/plain; version=0.0.4; charset=utf-8';

export class MetricsRegistry {
  readonly #metrics = new Map<string, Metric>();
  readonly #refreshers = new Map<string, () => Promise<void>>();

  counter(described: Described): Counter {
    return this.#keep(new Counter(described));
  }

  gauge(described: Described): Gauge {
    return this.#keep(new Gauge(described));
  }

  histogram(described: HistogramDescribed): Histogram {
    return this.#keep(new Histogram(described));
  }

  /**
   * Registers a metric whose `read` runs at every collection. A later metric with the same name replaces it. Aborting
   * `signal` unregisters it.
   */
  sampled(
    described: Described & { readonly type: 'counter' | 'gauge' },
    read: () => Iterable<readonly [values: readonly string[], value: number]>,
    signal?: AbortSignal,
  ): void {
    if (signal?.aborted) return;
    const metric = this.#keep(new Sampled(described, read));
    const remove = () => this.#metrics.get(metric.name) === metric && this.#metrics.delete(metric.name);
    signal?.addEventListener('abort', remove, { once: true });
  }

  /**
   * Registers a step of {@link refresh}, for a sampled metric whose values take asynchronous work. The step must limit
   * its own duration and never reject. A later step with the same name replaces it.
   */
  beforeScrape(name: string, refresh: () => Promise<void>): void {
    this.#refreshers.set(name, refresh);
  }

  /** Call this before rendering the metrics for a scrape. */
  async refresh(): Promise<void> {
    await Promise.all([...this.#refreshers.values()].map((refresh) => refresh()));
  }

  #keep<T extends Metric>(metric: T): T {
    this.#metrics.set(metric.name, metric);
    return metric;
  }

  protobuf(): Uint8Array {
    return encodeFamilies([...this.#metrics.values()]);
  }

  text(): string {
    const lines: string[] = [];
    for (const metric of [...this.#metrics.values()].sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const before = lines.length;
      lines.push(`# HELP ${metric.name} ${metric.help}`, `# TYPE ${metric.name} ${metric.type}`);
      metric.collect((suffix, labels, value) => {
        lines.push(`${metric.name}${suffix}${labels === '' ? '' : `{${labels}}`} ${value}`);
      });
      // Omit metrics that have no samples.
      if (lines.length === before + 2) lines.length = before;
    }
    return `${lines.join('\n')}\n`;
  }
}

/** The default registry of this process. */
export const metrics = new MetricsRegistry();
