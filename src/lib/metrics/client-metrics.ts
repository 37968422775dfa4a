/** Metrics of outgoing API requests, under client-go's names. */
import { metrics } from './registry.ts';

const requests = metrics.counter({
  name: 'rest_client_requests_total',
  help: 'API requests sent, by status code, method and host.',
  labels: ['code', 'method', 'host'],
});
const durations = metrics.histogram({
  name: 'rest_client_request_duration_seconds',
  help: 'Duration of API requests sent, in seconds.',
  labels: ['verb', 'host'],
  buckets: [0.005, 0.025, 0.1, 0.25, 0.5, 1, 2, 4, 8, 15, 30, 60],
});

export interface ClientCall {
  readonly host: string;
  readonly method: string;
  /** The HTTP status code, or `<error>` if there was no response. */
  readonly code: string;
  /** The start time from `performance.now()`. Absent for long-running requests, whose duration is not recorded. */
  readonly startedMs?: number;
}

export function countCall({ host, method, code, startedMs }: ClientCall): void {
  requests.with(code, method, host).add();
  if (startedMs !== undefined) durations.with(method, host).observe((performance.now() - startedMs) / 1000);
}
