/** Describes a node for the checks of `trimast doctor`. It reads only local state, so it works without a master. */
import { type Host, nodeTargets, targetAt } from '../doctor/inspect-host.ts';
import type { Target } from '../doctor/types.ts';
import { internalAddresses, podRanges } from '../network/pods/plan.ts';
import { wireguardPort } from '../network/wireguard/names.ts';
import { publicKeyOf } from '../network/wireguard/peers.ts';
import type { AgentConfig } from './config.ts';
import { masterApis } from './images/master-apis.ts';
import type { Networking } from './network/networking.ts';
import type { MasterList } from './session/master-list.ts';

/**
 * Returns the node as the checks see it. Without `networking`, which only a running agent has, the firewall, encryption
 * and other nodes are left out.
 */
export function nodeHost(config: AgentConfig, masters: MasterList, networking?: Omit<Networking, 'host'>): Host {
  const { nodeName: name, address, dataDir, tls } = config;
  return {
    role: 'node',
    name,
    address,
    dataDir,
    certificateFiles: [tls.certFile, tls.caFile],
    targets: async () => [...masters.current.map(targetAt), ...(networking ? peers(name, networking) : [])],
    ...(networking && { firewall: networking.firewall, encryption: networking.encryption }),
  };
}

function peers(name: string, { view, routes, encryption }: Omit<Networking, 'host'>): Target[] {
  const nodes = nodeTargets(view.nodes.values(), name);
  const ends = new Map(routes().map(({ tunnelTo, gateway }) => [tunnelTo, gateway]));
  const { isOn } = encryption();
  for (const node of isOn ? view.nodes.values() : []) {
    const [range] = podRanges(node);
    if (range !== undefined && node.metadata?.name !== name && publicKeyOf(node) !== undefined)
      ends.set(internalAddresses(node)[0], range.split('/')[0]!);
  }
  const tunnels = nodes
    .filter(({ host }) => ends.has(host))
    .map((node) => ({ ...node, tunnelAddress: ends.get(node.host)!, ...(isOn && { tunnelPort: wireguardPort }) }));
  return [...masterApis(view.endpointSlices.get('default/kubernetes')).map(targetAt), ...nodes, ...tunnels];
}
