/**
 * Agents run on the nodes' own network, so a pipeline could name what only the node may reach: its own services, and what a cloud tells its machines at a
 * link-local address. Pipelines that anybody but the cluster's administrators may write get this list as `reach.forbidden`.
 */
import { BlockList } from 'node:net';

export function addressesOfNodes(): BlockList {
  const list = new BlockList();
  list.addSubnet('0.0.0.0', 8);
  list.addSubnet('127.0.0.0', 8);
  list.addSubnet('169.254.0.0', 16);
  list.addSubnet('::', 127, 'ipv6');
  list.addSubnet('fe80::', 10, 'ipv6');
  // Multicast and broadcast datagrams reach the node itself.
  list.addSubnet('224.0.0.0', 4);
  list.addAddress('255.255.255.255');
  list.addSubnet('ff00::', 8, 'ipv6');
  // Where Amazon's machines ask over IPv6.
  list.addAddress('fd00:ec2::254', 'ipv6');
  return list;
}
