/**
 * Exports requests as spans to an OpenTelemetry collector (OTLP/HTTP, JSON) in batches. Tracing is off unless an
 * endpoint is configured.
 */
import { randomBytes } from 'node:crypto';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { type EndpointConfig, HttpsEndpoint } from '../outgoing/https-endpoint.ts';
import { exportRequest, parseTraceParent, type Span } from './spans.ts';

export interface TracingConfig extends EndpointConfig {
  /**
   * The sampling rate for requests without a valid `traceparent`. Default 0. Other requests are traced if their
   * `traceparent` is marked as sampled.
   */
  readonly samplingRatePerMillion?: number | undefined;
}

const maxBuffered = 2_048;
const batchSize = 512;
const waitMs = 5_000;
const timeoutMs = 10_000;
const million = 1_000_000;

export interface RequestSpan {
  end(attributes: Readonly<Record<string, string | number>>, code: number): void;
}

export class Tracer {
  readonly #endpoint: HttpsEndpoint;
  readonly #share: number;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #resource: Readonly<Record<string, string>>;
  readonly #spans: Span[] = [];
  #dropped = 0;
  #isClosed = false;
  #cancel: (() => void) | undefined;
  /** The export in progress. There is at most one, so spans wait in the bounded buffer while the collector is slow. */
  #sending: Promise<void> | undefined;

  /**
   * `instance` is the name of this master.
   *
   * @throws Error for an invalid configuration
   */
  constructor(config: TracingConfig, instance: string, clock: Clock, logger: Logger) {
    this.#endpoint = new HttpsEndpoint(config);
    this.#share = (config.samplingRatePerMillion ?? 0) / million;
    this.#clock = clock;
    this.#logger = logger;
    this.#resource = { 'service.name': 'trimast-apiserver', 'service.instance.id': instance };
  }

  /** Returns undefined if the request is not traced. */
  begin(name: string, traceParent: string | undefined): RequestSpan | undefined {
    const parent = parseTraceParent(traceParent);
    if (!(parent ? parent.sampled : Math.random() < this.#share)) return undefined;
    const startMs = this.#clock.nowMs();
    const ids = {
      traceId: parent?.traceId ?? randomBytes(16).toString('hex'),
      spanId: randomBytes(8).toString('hex'),
      parentSpanId: parent?.spanId,
    };
    return {
      end: (attributes, code) => {
        const endMs = this.#clock.nowMs();
        const all = { ...attributes, 'http.response.status_code': code };
        this.#add({ ...ids, name, startMs, endMs, attributes: all, failed: code >= 500 });
      },
    };
  }

  #add(span: Span): void {
    if (this.#isClosed) return;
    if (this.#spans.length >= maxBuffered) this.#dropped++;
    else this.#spans.push(span);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#sending || this.#spans.length === 0) return;
    if (this.#spans.length >= batchSize || this.#isClosed) this.#flush();
    else this.#cancel ??= this.#clock.setTimer(waitMs, () => this.#flush());
  }

  #flush(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#sending = this.#send(this.#spans.splice(0, batchSize)).then(() => {
      this.#sending = undefined;
      this.#schedule();
    });
  }

  async #send(spans: Span[]): Promise<void> {
    try {
      await this.#endpoint.call('POST', exportRequest(spans, this.#resource), timeoutMs);
    } catch (error) {
      this.#logger.warn(
        { error: String(error), spans: spans.length },
        'spans could not be sent to the trace collector',
      );
    }
    if (this.#dropped > 0)
      this.#logger.warn({ spans: this.#dropped }, 'trace spans were dropped, because the export buffer was full');
    this.#dropped = 0;
  }

  /** Sends the remaining spans and closes the endpoint. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#schedule();
    while (this.#sending) await this.#sending;
    this.#endpoint.close();
  }
}
