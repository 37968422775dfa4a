/**
 * Maps a request to the permission on the Node that it needs, as kubelet does (Kubernetes, "Kubelet authorization").
 * Pure.
 */
import type { NodePage, Route } from './routes.ts';

export interface NodeAccess {
  readonly verb: string;
  /** Subresources of the Node. Permission on any one of them is enough. */
  readonly subresources: readonly string[];
}

const verbs: Readonly<Record<string, string>> = { GET: 'get', HEAD: 'get', POST: 'create' };

const finerThanProxy: Readonly<Partial<Record<NodePage, string>>> = {
  healthz: 'healthz',
  'healthz/ping': 'healthz',
  'healthz/syncloop': 'healthz',
  pods: 'pods',
  runningpods: 'pods',
  configz: 'configz',
};

/** Returns undefined for routes that require a client certificate. No token grants access to those. */
export function accessTo(route: Route, method = 'GET'): NodeAccess | undefined {
  const verb = verbs[method] ?? method.toLowerCase();
  switch (route.kind) {
    case 'restart':
    case 'driver':
    case 'logEvents':
    case 'removedLogs':
    case 'content':
    case 'addresses':
    case 'volumeJobs':
    case 'volumeImage':
    case 'connect':
      return undefined;
    case 'node': {
      const [folder] = route.what.split('/');
      if (folder === 'metrics' || folder === 'stats') return { verb, subresources: [folder] };
      const finer = finerThanProxy[route.what];
      return { verb, subresources: [...(finer === undefined ? [] : [finer]), 'proxy'] };
    }
    case 'systemLogs':
      return { verb, subresources: ['log'] };
    case 'host':
    case 'logs':
      return { verb, subresources: ['proxy'] };
    default:
      // Exec, attach and port-forward always need `create`: a WebSocket upgrade uses GET, but read-only users must not
      // be able to run commands.
      return { verb: 'create', subresources: ['proxy'] };
  }
}
