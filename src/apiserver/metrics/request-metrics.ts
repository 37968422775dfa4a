/** Request metrics. They use kube-apiserver's names where the meaning is the same. */

import type { ResourceDefinition } from '../../api/definition.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import type { RequestInfo, ResourceRequestInfo } from '../http/request-info.ts';
import type { ResourceApi } from '../resource-api.ts';

const labels = ['verb', 'group', 'version', 'resource', 'subresource', 'scope', 'component'] as const;
const component = 'apiserver';
const secondsBuckets = [
  0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60,
];
const byteBuckets = [1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9];

const total = metrics.counter({
  name: 'apiserver_request_total',
  help: 'Requests answered, by verb, resource and HTTP code.',
  labels: [...labels, 'dry_run', 'code'],
});
const duration = metrics.histogram({
  name: 'apiserver_request_duration_seconds',
  help: 'Time from the request headers to the end of the response, excluding watches and other streams.',
  labels: [...labels, 'dry_run'],
  buckets: secondsBuckets,
  isNative: true,
});
const ownDuration = metrics.histogram({
  name: 'apiserver_request_sli_duration_seconds',
  help: 'Request duration, excluding the time spent in priority and fairness queues or waiting for webhooks.',
  labels: [...labels, 'dry_run'],
  buckets: secondsBuckets,
  isNative: true,
});
const terminations = metrics.counter({
  name: 'apiserver_request_terminations_total',
  help: 'Requests rejected with 429 by the in-flight limit or by priority and fairness.',
  labels: ['component', 'code'],
});
const deprecated = metrics.gauge({
  name: 'apiserver_requested_deprecated_apis',
  help: 'Deprecated APIs that clients have requested.',
  labels: ['group', 'version', 'resource', 'subresource', 'removed_release'],
});
const longRunning = metrics.gauge({
  name: 'apiserver_longrunning_requests',
  help: 'Watches and streams that are open.',
  labels,
});
const inFlight = metrics.gauge({
  name: 'apiserver_current_inflight_requests',
  help: 'Requests in progress, excluding watches and streams.',
  labels: ['request_kind'],
});
const responseBytes = metrics.histogram({
  name: 'apiserver_response_sizes',
  help: 'Size in bytes of responses with a known length.',
  labels,
  buckets: byteBuckets,
});
const watchEvents = metrics.counter({
  name: 'apiserver_watch_events_total',
  help: 'Events sent to watchers.',
  labels: ['group', 'version', 'resource'],
});
const attempts = metrics.counter({
  name: 'authentication_attempts',
  help: 'Authentication attempts, by result.',
  labels: ['result'],
});
const handshakeErrors = metrics.counter({
  name: 'apiserver_tls_handshake_errors_total',
  help: 'TLS handshakes that failed.',
});

// Creates the series for code 500 in advance. Error budget rules sum failed and slow requests, and without these series
// that sum would have no value until a request fails.
for (const verb of ['GET', 'LIST', 'POST', 'PUT', 'PATCH', 'DELETE'])
  total.with(verb, '', '', '', '', '', component, '', '500');

const mutatingInFlight = inFlight.with('mutating');
const readOnlyInFlight = inFlight.with('readOnly');
export const authenticated = attempts.with('success');
export const notAuthenticated = attempts.with('failure');
export const terminated = terminations.with(component, '429');
export const failedHandshakes = handshakeErrors.with();

export const readVerbs: ReadonlySet<string> = new Set(['get', 'list', 'watch']);
const verbNames: Readonly<Record<string, string>> = { create: 'POST', update: 'PUT', get: 'GET' };
const verbLabels = new Set([
  'GET',
  'LIST',
  'WATCH',
  'POST',
  'PUT',
  'PATCH',
  'DELETE',
  'DELETECOLLECTION',
  'OPTIONS',
  'CONNECT',
]);

export function watchEventCounter({ group, version, resource }: ResourceRequestInfo['resource']) {
  return watchEvents.with(group, version, resource);
}

export function deprecatedApiRequested({
  resource,
  subresource,
}: Pick<ResourceRequestInfo, 'resource' | 'subresource'>) {
  deprecated.with(resource.group, resource.version, resource.resource, subresource ?? '', '').set(1);
}

/** Records the metrics of a request in progress. Call `end` exactly once. */
export interface RequestRecord {
  /** `elsewhereMs` is the time spent waiting in priority and fairness queues or for webhooks. */
  end(code: number, bytes: number | undefined, elsewhereMs?: number): void;
}

export function beginRequest(api: ResourceApi, info: RequestInfo, isLong: boolean, dryRun: string): RequestRecord {
  const series = seriesOf(api, info, dryRun);
  const gauge = isLong ? series.longRunning() : readVerbs.has(info.verb) ? readOnlyInFlight : mutatingInFlight;
  gauge.add(1);
  const startedMs = performance.now();
  return {
    end(code, bytes, elsewhereMs = 0) {
      gauge.add(-1);
      series.total(code).add();
      if (isLong) return;
      const ms = performance.now() - startedMs;
      series.duration().observe(ms / 1000);
      series.ownDuration().observe(Math.max(0, ms - elsewhereMs) / 1000);
      if (bytes !== undefined) series.responseBytes().observe(bytes);
    },
  };
}

/** The metric series for one combination of labels, each created on first use. */
class Series {
  readonly #values: readonly string[];
  readonly #dryRun: string;
  readonly #totals = new Map<number, ReturnType<typeof total.with>>();
  #duration: ReturnType<typeof duration.with> | undefined;
  #ownDuration: ReturnType<typeof duration.with> | undefined;
  #longRunning: ReturnType<typeof longRunning.with> | undefined;
  #responseBytes: ReturnType<typeof responseBytes.with> | undefined;

  constructor(values: readonly string[], dryRun: string) {
    this.#values = values;
    this.#dryRun = dryRun;
  }

  total(code: number) {
    let counter = this.#totals.get(code);
    if (!counter) {
      counter = total.with(...this.#values, this.#dryRun, String(code));
      this.#totals.set(code, counter);
    }
    return counter;
  }

  duration() {
    this.#duration ??= duration.with(...this.#values, this.#dryRun);
    return this.#duration;
  }

  ownDuration() {
    this.#ownDuration ??= ownDuration.with(...this.#values, this.#dryRun);
    return this.#ownDuration;
  }

  longRunning() {
    this.#longRunning ??= longRunning.with(...this.#values);
    return this.#longRunning;
  }

  responseBytes() {
    this.#responseBytes ??= responseBytes.with(...this.#values);
    return this.#responseBytes;
  }
}

/** Cached by kind, then by verb, scope and subresource, so that one lookup finds all of a request's series. */
const known = new WeakMap<object, Map<string, Series>>();

function seriesOf(api: ResourceApi, info: RequestInfo, dryRun: string): Series {
  const definition = info.kind === 'resource' ? api.definition(info) : undefined;
  // Any client, even an unauthenticated one, can send any dryRun value, so all invalid values share one label value.
  if (dryRun !== '' && dryRun !== 'All') return new Series(labelValues(info, undefined), 'invalid');
  // Dry runs and requests without a served kind are not cached.
  if (!definition || info.kind !== 'resource' || dryRun !== '')
    return new Series(labelValues(info, definition), dryRun);
  const { verb, subresource = '' } = info;
  const key = `${verb}/${scopeOf(info)}/${subresource}`;
  const ofKind = known.get(definition) ?? new Map<string, Series>();
  let series = ofKind.get(key);
  if (!series) {
    series = new Series(labelValues(info, definition), dryRun);
    if (ofKind.size < maxSeriesOfKind) known.set(definition, ofKind.set(key, series));
  }
  return series;
}

/** Bounds the cache, because clients control the verb and subresource. */
const maxSeriesOfKind = 200;

/** Only known verbs, and served resources and subresources, become labels, because a client can send any request. */
function labelValues(info: RequestInfo, definition: ResourceDefinition | undefined): string[] {
  const verb = verbNames[info.verb] ?? info.verb.toUpperCase();
  const isKnown = verbLabels.has(verb);
  const withoutResource = [isKnown ? verb : 'other', '', '', '', '', '', component];
  if (info.kind !== 'resource' || !definition || !isKnown) return withoutResource;
  const { resource, subresource } = info;
  if (subresource !== undefined && !definition.subresources.some(({ name }) => name === subresource))
    return withoutResource;
  const { group, version } = resource;
  return [verb, group, version, resource.resource, subresource ?? '', scopeOf(info), component];
}

function scopeOf({ name, namespace }: ResourceRequestInfo): string {
  return name !== undefined ? 'resource' : namespace !== undefined ? 'namespace' : 'cluster';
}
