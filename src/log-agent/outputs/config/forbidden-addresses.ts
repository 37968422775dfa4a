/**
 * Agents use the host network, so a pipeline could target addresses that only the node should reach, such as its
 * loopback services and the cloud's metadata service. Pipelines that non-administrators can write get this list as
 * `reach.forbidden`. It does not include the addresses of the node's other interfaces.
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
  // The IPv6 address of the AWS metadata service.
  list.addAddress('fd00:ec2::254', 'ipv6');
  return list;
}
