/** Decides whether a joining host may use its name and address. Pure. */

import type { Node } from '../../api/generated/types/core-v1.ts';
import { parseAddress } from '../../api/meta/address.ts';
import { isSameAddress } from '../certificates/reserved-names.ts';
import type { JoiningMachine } from './types.ts';

const labelPattern = '[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?';
const nodeName = new RegExp(`^${labelPattern}(\\.${labelPattern})*$`);
const masterName = /^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$/;

/** Returns the problem with a host's name, if any. The name is also used in file names and certificates. */
export function nameProblem(name: unknown): string | undefined {
  if (typeof name === 'string' && name.length <= 63 && nodeName.test(name) && masterName.test(name)) return undefined;
  return `"${String(name)}" is not a valid machine name: use at most 63 lower-case letters, digits, "-" and ".", with a letter or digit at both ends and on both sides of each ".", as in --name worker-1`;
}

/**
 * Returns why the worker cannot join, or undefined if it can. It may replace a node that is not Ready, or join again as
 * its own node. `source` is the request's source address, and is absent for a trusted caller.
 */
export function workerProblem(
  machine: JoiningMachine & { readonly moreAddresses?: readonly string[] },
  nodes: readonly Node[],
  source?: string,
): string | undefined {
  const { name, address, moreAddresses = [] } = machine;
  const wrong = nameProblem(name) ?? addressProblem(address);
  if (wrong !== undefined) return wrong;
  // For an untrusted caller, also requires that the request comes from the node's address, because the address and
  // machine ID in the request could be copied from the Node object.
  const isOwn = (node: Node) => isSame(node, machine) && (source === undefined || hasAddress(node, source));
  const living = nodes.filter((node) => isReady(node) && !isOwn(node));
  const namesake = living.find((node) => node.metadata?.name === name);
  if (namesake)
    return (
      `the name "${name}" is taken: that node is Ready, at ${addressesOf(namesake).join(', ') || 'another machine'}. ` +
      'Choose another name with --name, or run "trimast leave" on that node'
    );
  for (const wanted of [address, ...moreAddresses]) {
    const neighbour = living.find((node) => hasAddress(node, wanted));
    if (neighbour)
      return `${wanted} is the address of node ${neighbour.metadata?.name}, which is Ready: two machines cannot share an address, and one machine cannot be two nodes`;
  }
  return undefined;
}

export function addressProblem(address: unknown): string | undefined {
  return typeof address === 'string' && parseAddress(address) ? undefined : `"${String(address)}" is not an IP address`;
}

/** Whether this is the same host, joining again. A clone has the same machine ID but another address. */
function isSame(node: Node, { name, address, machineId }: JoiningMachine): boolean {
  const known = node.status?.nodeInfo?.machineID ?? '';
  return node.metadata?.name === name && hasAddress(node, address) && known === machineId;
}

function hasAddress(node: Node, address: string): boolean {
  return addressesOf(node).some((own) => isSameAddress(own, address));
}

function addressesOf({ status }: Node): string[] {
  return (status?.addresses ?? []).filter(({ type }) => type === 'InternalIP').map(({ address }) => address);
}

export function isReady({ status }: Node): boolean {
  return status?.conditions?.some(({ type, status: state }) => type === 'Ready' && state === 'True') ?? false;
}
