/**
 * Converts the query of a connect request into the options object that admission sees. For example,
 * `?container=c&stdin=true` becomes a PodExecOptions.
 */
import type { GroupVersionKind, KubernetesObject } from '../../api/types.ts';
import { isTrue } from '../streaming/kubelet-query.ts';

/** Kinds by resource and subresource. */
const kinds: Readonly<Record<string, string>> = {
  'pods/exec': 'PodExecOptions',
  'pods/attach': 'PodAttachOptions',
  'pods/portforward': 'PodPortForwardOptions',
  'pods/proxy': 'PodProxyOptions',
  'services/proxy': 'ServiceProxyOptions',
  'nodes/proxy': 'NodeProxyOptions',
};

const streams = ['stdin', 'stdout', 'stderr', 'tty'];

export interface ConnectOptions {
  readonly object: KubernetesObject;
  readonly kind: GroupVersionKind;
}

/**
 * Returns the options object, or undefined if the subresource is not exec, attach, portforward or proxy. `rest` is the
 * path after a proxy subresource.
 */
export function connectOptions(
  resource: string,
  subresource: string,
  query: URLSearchParams,
  rest = '',
): ConnectOptions | undefined {
  const kind = kinds[`${resource}/${subresource}`];
  if (kind === undefined) return undefined;
  const object: KubernetesObject = { kind, apiVersion: 'v1' };
  if (subresource === 'proxy') {
    if (rest !== '') object.path = rest;
  } else if (subresource === 'portforward') {
    const ports = query.getAll('ports').map(Number).filter(Number.isInteger);
    if (ports.length > 0) object.ports = ports;
  } else {
    for (const name of streams) if (isTrue(query.get(name))) object[name] = true;
    const container = query.get('container');
    if (container) object.container = container;
    if (subresource === 'exec' && query.has('command')) object.command = query.getAll('command');
  }
  return { object, kind: { group: '', version: 'v1', kind } };
}
