/** Parses the request paths of the agent's HTTPS server. */
import { ApiError } from '../../api/status.ts';
import { digestPattern } from '../../registry/sharing/index.ts';
import type { DriverCall } from './handle-driver-call.ts';
import type { MasterEvents } from './handle-log-events.ts';
import type { ContainerPath } from './handle-logs.ts';
import type { RemovedLogPath } from './handle-removed-logs.ts';

export type Route =
  | { readonly kind: 'driver'; readonly call: DriverCall }
  | { readonly kind: 'logEvents'; readonly of: MasterEvents }
  | { readonly kind: 'removedLogs'; readonly path: RemovedLogPath; readonly query: URLSearchParams }
  | { readonly kind: 'content'; readonly digest: string }
  | { readonly kind: 'addresses' }
  | { readonly kind: 'volumeJobs' | 'volumeImage'; readonly id: string }
  | { readonly kind: 'host'; readonly what: HostPage }
  | { readonly kind: 'node'; readonly what: NodePage; readonly query: URLSearchParams }
  | { readonly kind: 'systemLogs'; readonly path: string; readonly query: URLSearchParams }
  | { readonly kind: 'restart'; readonly query: URLSearchParams }
  | { readonly kind: 'logs' | 'exec' | 'attach'; readonly path: ContainerPath; readonly query: URLSearchParams }
  | { readonly kind: 'connect'; readonly namespace: string; readonly pod: string; readonly port: number }
  | { readonly kind: 'portForward'; readonly namespace: string; readonly pod: string; readonly query: URLSearchParams };

/** The endpoints that `trimast doctor` and `trimast net explain` read. */
export type HostPage = 'doctor' | 'firewall';

/** The node's informational endpoints. */
export type NodePage = (typeof nodePages)[number];

const nodePages = [
  'healthz',
  'healthz/ping',
  'healthz/syncloop',
  'pods',
  'runningpods',
  'configz',
  'stats/summary',
  'metrics',
  'metrics/resource',
  'metrics/cadvisor',
  'metrics/probes',
  'metrics/slis',
] as const;

const containerKinds = { containerLogs: 'logs', exec: 'exec', attach: 'attach' } as const;

/** @throws ApiError `NotFound` for an unknown path, `BadRequest` for invalid percent-encoding or an invalid port. */
export function parseRoute(url: string): Route {
  const mark = url.indexOf('?');
  const path = mark < 0 ? url : url.slice(0, mark);
  const query = new URLSearchParams(mark < 0 ? '' : url.slice(mark + 1));
  const [first, namespace, pod, container, ...rest] = decodeSegments(path);
  const plain = path.replace(/^\/|\/$/g, '');
  const page = nodePages.find((one) => one === plain);
  if (page !== undefined) return { kind: 'node', what: page, query };
  if (plain === 'doctor' || plain === 'firewall') return { kind: 'host', what: plain };
  if (first === 'logs') return { kind: 'systemLogs', path: decodeSegments(path).slice(1).join('/'), query };
  if (plain === 'restart') return { kind: 'restart', query };
  if (plain === 'addresses') return { kind: 'addresses' };
  if (first === 'content' && namespace && pod === undefined && digestPattern.test(namespace))
    return { kind: 'content', digest: namespace };
  if ((first === 'volumeJobs' || first === 'volumeImage') && namespace && pod === undefined)
    return { kind: first, id: namespace };
  if (first === 'removedLogs' && container === undefined) {
    const path = { ...(namespace && { id: namespace }), ...(pod && { container: pod }) };
    return { kind: 'removedLogs', path, query };
  }
  if (plain === 'logEvents/audit' || plain === 'logEvents/event')
    return { kind: 'logEvents', of: plain === 'logEvents/audit' ? 'audit' : 'event' };
  if (first === 'csi' && namespace && pod && container && rest.length === 0)
    return { kind: 'driver', call: { driver: namespace, service: pod, method: container } };
  if (rest.length === 0) {
    if (first === 'portForward' && namespace && pod && container === undefined) {
      return { kind: 'portForward', namespace, pod, query };
    }
    if (first === 'connect' && namespace && pod && container) {
      const port = Number(container);
      if (!Number.isInteger(port) || port < 1 || port > 65_535) {
        throw new ApiError('BadRequest', `"${container}" is not a valid port: expected 1 to 65535`);
      }
      return { kind: 'connect', namespace, pod, port };
    }
    if (first !== undefined && Object.hasOwn(containerKinds, first) && namespace && pod && container) {
      const kind = containerKinds[first as keyof typeof containerKinds];
      return { kind, path: { namespace, pod, container }, query };
    }
  }
  throw new ApiError('NotFound', `the node's API has no path "${path}"`);
}

function decodeSegments(path: string): string[] {
  try {
    return path.split('/').slice(1).map(decodeURIComponent);
  } catch (error) {
    throw new ApiError('BadRequest', `path "${path}" has invalid percent-encoding`, undefined, { cause: error });
  }
}
