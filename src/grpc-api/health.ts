/** The standard health service (grpc.health.v1), tied to a readiness function. */
import * as grpc from '@grpc/grpc-js';
import { Health, HealthCheckResponse_ServingStatus as Status } from '../gen/grpc/health/v1/health_pb.ts';
import { addService } from '../lib/grpc/service.ts';

/** How often readiness is polled. */
const refreshIntervalMs = 500;
/** The limit on health watches of known services, per server. At the limit, any new watch gets RESOURCE_EXHAUSTED. */
const maxWatches = 1_000;

export interface HealthService {
  /** Checks readiness immediately instead of at the next interval. */
  refresh(): void;
  /** Reports NOT_SERVING permanently. Call it before the server shuts down. */
  stop(): void;
}

/**
 * Adds the health service. Each named service, and the server as a whole (the empty name), is SERVING if `ready()` was
 * true at the last poll, until `stop` is called.
 */
export function addHealthService(
  server: grpc.Server,
  serviceNames: readonly string[],
  ready: () => boolean,
): HealthService {
  const names = new Set(['', ...serviceNames]);
  const watches = new Set<() => void>();
  let serving = ready();
  let stopped = false;
  const status = () => (serving ? Status.SERVING : Status.NOT_SERVING);
  const set = (now: boolean) => {
    if (stopped || now === serving) return;
    serving = now;
    for (const tell of watches) tell();
  };
  const timer = setInterval(() => set(ready()), refreshIntervalMs);
  timer.unref();

  addService(server, Health, {
    check({ request: { service } }, callback) {
      if (names.has(service)) callback(null, { status: status() });
      else callback({ code: grpc.status.NOT_FOUND, details: `unknown service "${service}"` });
    },
    list(_, callback) {
      callback(null, { statuses: Object.fromEntries([...names].map((name) => [name, { status: status() }])) });
    },
    watch(call) {
      if (watches.size >= maxWatches) {
        call.emit('error', {
          code: grpc.status.RESOURCE_EXHAUSTED,
          details: `at most ${maxWatches} health watches are allowed`,
        });
        return;
      }
      const known = names.has(call.request.service);
      const tell = () => void call.write({ status: known ? status() : Status.SERVICE_UNKNOWN });
      tell();
      if (known) watches.add(tell);
      call.on('cancelled', () => watches.delete(tell));
      call.on('close', () => watches.delete(tell));
    },
  });
  return {
    refresh: () => set(ready()),
    stop() {
      clearInterval(timer);
      set(false);
      stopped = true;
    },
  };
}
