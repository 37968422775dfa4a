/** Checks a host's external address: the public address that a one-to-one NAT forwards to the host. Pure. */
import { parseAddress } from '../api/meta/address.ts';
import { rangeContains } from './range.ts';

const unusableRanges = [
  ...['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3'],
  ...['::/127', 'fe80::/10', 'ff00::/8'],
];

/** Returns why no client could reach a host at this address, as a sentence that begins with the address. */
export function externalAddressProblem(address: unknown): string | undefined {
  if (typeof address !== 'string' || !parseAddress(address)) return `"${String(address)}" is not an IP address`;
  return unusableRanges.some((range) => rangeContains(range, address))
    ? `${address} is a loopback, link-local, multicast or reserved address, at which no client can reach a host`
    : undefined;
}
