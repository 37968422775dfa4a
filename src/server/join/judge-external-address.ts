/**
 * Decides whether a joining host may use an external address. Pure.
 *
 * For a worker, this check catches mistakes, and security does not rest on it: a node can report any address later. A
 * node's external address is only published. It is in no certificate, and no node routes, announces or intercepts it.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { externalAddressProblem } from '../../network/external-address.ts';
import { allPodCidrs, rangeContains } from '../../network/range.ts';
import { type ApiEndpoints, hostsOf, isSameAddress } from '../certificates/reserved-names.ts';
import type { MasterConfig } from '../config.ts';
import { isReady } from './judge-machine.ts';

export interface AddressUsers {
  readonly network: MasterConfig['network'];
  readonly masters: ApiEndpoints['masters'];
  readonly nodes: readonly Node[];
}

export interface ExternalClaim {
  readonly name: string;
  readonly address: string;
  readonly externalAddress: string;
  readonly isMaster: boolean;
}

export function externalClaimProblem(claim: ExternalClaim, users: AddressUsers): string | undefined {
  const wrong = externalAddressProblem(claim.externalAddress);
  if (wrong !== undefined) return `the external address ${wrong}`;
  const owner = ownerOf(claim, users);
  return (
    owner &&
    `the external address ${claim.externalAddress} belongs to ${owner}: use the public address that leads to this host alone`
  );
}

function ownerOf(claim: ExternalClaim, { network, masters, nodes }: AddressUsers): string | undefined {
  const isClaimed = (other: string | undefined) => isSameAddress(claim.externalAddress, other);
  const isIn = (ranges: string) =>
    ranges.split(',').some((range) => rangeContains(range.trim(), claim.externalAddress));
  if (isIn(network.serviceCidr)) return "the cluster's Services";
  if (isIn(allPodCidrs(network))) return "the cluster's pods";
  if (isClaimed(network.virtualAddress)) return 'the API';
  // A new master replaces the master with its name, and takes over that master's addresses.
  const others = masters.filter(({ name }) => !claim.isMaster || name !== claim.name);
  const master = others.find((one) => hostsOf(one).some(isClaimed));
  if (master) return `master ${master.name}`;
  const node = nodes.find((one) => usedAddresses(one, claim).some(isClaimed));
  return node && `node ${node.metadata?.name}`;
}

/**
 * A lost node's public address may move to its replacement. Its own addresses stay closed to a master, because the
 * node's certificate has them.
 */
function usedAddresses(node: Node, { name, address, isMaster }: ExternalClaim): string[] {
  const addresses = node.status?.addresses ?? [];
  const internal = addresses.filter(({ type }) => type === 'InternalIP').map((one) => one.address);
  if (node.metadata?.name === name || internal.some((one) => isSameAddress(one, address))) return [];
  if (isReady(node)) return addresses.map((one) => one.address);
  return isMaster ? internal : [];
}
