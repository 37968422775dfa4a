/**
 * Builds and parses the Ethernet frames that announce and probe addresses on a link: ARP (RFC 826, RFC 5227) and IPv6
 * neighbour discovery (RFC 4861). Pure.
 */
import { isIPv6 } from 'node:net';
import { addressToBigint, bigintToAddress } from '../../api/meta/address-range.ts';

export const etherTypes = { arp: 0x0806, ipv6: 0x86dd } as const;

/** The claim, read from a frame on the link, that the host with this MAC address uses the IP address. */
export interface LinkClaim {
  readonly address: string;
  readonly mac: string;
}

const ethernetBytes = 14;
const arpBytes = 28;
const ipv6Bytes = 40;
const neighbourBytes = 24;
const icmpv6 = 58;
const solicitation = 135;
const advertisement = 136;
const overrides = 0x20000000;
const linkAddressOption = { source: 1, target: 2 } as const;
const everybody = 'ff:ff:ff:ff:ff:ff';
const allNodes = 'ff02::1';
const allNodesMac = '33:33:00:00:00:01';

/**
 * Builds a gratuitous ARP or unsolicited neighbour advertisement, which tells neighbours to update their cached entry
 * to `mac`.
 */
export function announcement(address: string, mac: string): Buffer {
  if (!isIPv6(address)) return arp(mac, addressBytes(address), addressBytes(address));
  const body = neighbourMessage(advertisement, overrides, address);
  const option = Buffer.from([linkAddressOption.target, 1, ...macBytes(mac)]);
  return ipv6Frame({ mac, to: allNodesMac, from: address, destination: allNodes }, Buffer.concat([body, option]));
}

/** Builds a probe for the address. It has no source IP address, so it changes no neighbour's cache. */
export function probe(address: string, mac: string): Buffer {
  if (!isIPv6(address)) return arp(mac, Buffer.alloc(4), addressBytes(address));
  const last = addressBytes(address).subarray(13);
  const destination = Buffer.from(addressBytes('ff02::1:ff00:0'));
  last.copy(destination, 13);
  const to = ['33', '33', 'ff', ...[...last].map(hex)].join(':');
  const body = neighbourMessage(solicitation, 0, address);
  return ipv6Frame({ mac, to, from: '::', destination: toAddress(destination) }, body);
}

/**
 * Returns the claim in an ARP packet or a neighbour advertisement. Returns undefined for probes and all other frames.
 */
export function readClaim(frame: Buffer): LinkClaim | undefined {
  if (frame.length < ethernetBytes + arpBytes) return undefined;
  const type = frame.readUInt16BE(12);
  const body = frame.subarray(ethernetBytes);
  if (type === etherTypes.arp) return readArp(body);
  return type === etherTypes.ipv6 ? readAdvertisement(frame, body) : undefined;
}

function readArp(body: Buffer): LinkClaim | undefined {
  const isIPv4OverEthernet = body.readUInt32BE(0) === 0x00010800 && body.readUInt16BE(4) === 0x0604;
  const sender = body.subarray(14, 18);
  if (!isIPv4OverEthernet || sender.readUInt32BE(0) === 0) return undefined;
  return { address: toAddress(sender), mac: toMac(body.subarray(8, 14)) };
}

function readAdvertisement(frame: Buffer, body: Buffer): LinkClaim | undefined {
  // A hop limit of 255 proves that the sender is on this link, because routers decrement it.
  if (body.length < ipv6Bytes + neighbourBytes || body[6] !== icmpv6 || body[7] !== 255) return undefined;
  if (body[ipv6Bytes] !== advertisement) return undefined;
  return { address: toAddress(body.subarray(ipv6Bytes + 8, ipv6Bytes + 24)), mac: toMac(frame.subarray(6, 12)) };
}

function arp(mac: string, sender: Buffer, target: Buffer): Buffer {
  const request = [0, 1, 8, 0, 6, 4, 0, 1];
  return Buffer.concat([
    ethernet(everybody, mac, etherTypes.arp),
    Buffer.from([...request, ...macBytes(mac)]),
    sender,
    Buffer.alloc(6),
    target,
  ]);
}

function neighbourMessage(type: number, flags: number, target: string): Buffer {
  const message = Buffer.alloc(neighbourBytes);
  message[0] = type;
  message.writeUInt32BE(flags, 4);
  addressBytes(target).copy(message, 8);
  return message;
}

interface Ipv6Way {
  readonly mac: string;
  readonly to: string;
  readonly from: string;
  readonly destination: string;
}

function ipv6Frame({ mac, to, from, destination }: Ipv6Way, message: Buffer): Buffer {
  const header = Buffer.alloc(ipv6Bytes);
  header[0] = 0x60;
  header.writeUInt16BE(message.length, 4);
  header[6] = icmpv6;
  header[7] = 255;
  addressBytes(from).copy(header, 8);
  addressBytes(destination).copy(header, 24);
  message.writeUInt16BE(checksum(header.subarray(8), message), 2);
  return Buffer.concat([ethernet(to, mac, etherTypes.ipv6), header, message]);
}

/** The ICMPv6 checksum (RFC 4443, 2.3), which also covers both addresses, the length and the next header. */
function checksum(addresses: Buffer, message: Buffer): number {
  let sum = message.length + icmpv6;
  for (const part of [addresses, message]) for (let i = 0; i < part.length; i += 2) sum += part.readUInt16BE(i);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}

function ethernet(to: string, from: string, type: number): Buffer {
  return Buffer.from([...macBytes(to), ...macBytes(from), type >> 8, type & 0xff]);
}

export function addressBytes(address: string): Buffer {
  return Buffer.from(
    addressToBigint(address)
      .toString(16)
      .padStart(isIPv6(address) ? 32 : 8, '0'),
    'hex',
  );
}

function toAddress(bytes: Buffer): string {
  return bigintToAddress(BigInt(`0x${bytes.toString('hex')}`), bytes.length === 4 ? 'IPv4' : 'IPv6');
}

function macBytes(mac: string): number[] {
  return mac.split(':').map((part) => Number.parseInt(part, 16));
}

function toMac(bytes: Buffer): string {
  return [...bytes].map(hex).join(':');
}

function hex(byte: number): string {
  return byte.toString(16).padStart(2, '0');
}
