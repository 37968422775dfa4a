/** Starts routes, the Service proxy, policies and DNS. */

import { resources } from '../../api/types.ts';
import { type Networking, startNetworking } from '../network/networking.ts';
import type { HostDns } from '../pod/host-dns.ts';
import type { StartContext } from './context.ts';

export function startNetwork(
  context: StartContext,
  hostDns: HostDns,
  onUnreachable: (nodes: readonly string[]) => void,
): Promise<Networking> {
  const { config, paths, masters, credentials, certificates, whenStarted, clock, logger } = context;
  const { dataDir, nodeName, clusterDomain } = config;
  return startNetworking({
    nodeName,
    masters,
    credentials,
    certificates,
    networkFile: paths.network,
    dataDir,
    clusterDns: config.clusterDns ?? [],
    clusterDomain,
    get nameservers() {
      return hostDns.current.servers;
    },
    dns: config.dns,
    cniConfDir: context.runtime.cniConfDir,
    ipamDir: paths.ipam,
    overlay: config.overlay ?? 'auto',
    podNetwork: config.podNetwork ?? true,
    serviceProxy: config.serviceProxy ?? true,
    networkPolicy: config.networkPolicy ?? true,
    annotate: async (annotations) =>
      (await whenStarted).api.merge(resources.nodes, { name: nodeName }, { metadata: { annotations } }),
    hostFirewall: config.hostFirewall ?? 'auto',
    port: config.port,
    onEvent: (type, reason, message) => void whenStarted.then((agent) => agent.recordEvent(type, reason, message)),
    onProblem: (...warning) => void whenStarted.then((agent) => agent.recordObjectWarning(...warning)),
    onBalancerPorts: (report) => void whenStarted.then((agent) => agent.reportBalancerPorts(report)),
    onUnreachable,
    clock,
    logger,
  });
}
