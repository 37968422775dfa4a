/**
 * The BGP-4 wire format (RFC 4271), with IPv6 (RFC 4760), four-byte ASNs (RFC 6793), route refresh (RFC 2918) and
 * graceful restart (RFC 4724). It covers only what a speaker needs to announce its own addresses; received routes are
 * ignored. Pure.
 */
import { addressToBigint, familyOf, type IpFamily } from '../../api/meta/address-range.ts';

const headerBytes = 19;
const maxMessageBytes = 4096;
const types = { open: 1, update: 2, notification: 3, keepalive: 4, refresh: 5 } as const;
const capabilities = { multiprotocol: 1, refresh: 2, gracefulRestart: 64, fourByteAsn: 65 } as const;
const afis = { IPv4: 1, IPv6: 2 } as const;
const unicast = 1;
/** AS_TRANS (RFC 6793), the placeholder for an ASN that does not fit into two bytes. */
const asTrans = 23_456;

export interface Open {
  readonly asn: number;
  readonly holdSeconds: number;
  /** The BGP identifier, in IPv4 notation. */
  readonly routerId: string;
  readonly families: readonly IpFamily[];
  readonly hasFourByteAsn: boolean;
  /** The graceful restart time: how long routes are kept after the connection breaks. Undefined if unsupported. */
  readonly restartSeconds?: number | undefined;
  /**
   * Whether to set the graceful restart "Restart State" bit, which tells the peer that this speaker has just started.
   * It is not decoded from a router's OPEN.
   */
  readonly hasRestarted?: boolean;
}

export type Message =
  | { readonly type: 'open'; readonly open: Open }
  | { readonly type: 'notification'; readonly code: number; readonly subcode: number; readonly text: string }
  | { readonly type: 'keepalive' | 'update' | 'refresh' };

/** A protocol violation by the peer, which is reported to it in a NOTIFICATION with this code. */
export class BgpError extends Error {
  readonly code: number;
  readonly subcode: number;

  constructor(code: number, subcode: number, message: string) {
    super(message);
    this.code = code;
    this.subcode = subcode;
  }
}

export const keepalive = message(types.keepalive, Buffer.alloc(0));

export function encodeOpen({ asn, holdSeconds, routerId, families, restartSeconds, hasRestarted }: Open): Buffer {
  const capability = (code: number, value: Buffer) => Buffer.concat([Buffer.from([code, value.length]), value]);
  const all = [
    ...families.map((family) => capability(capabilities.multiprotocol, Buffer.from([0, afis[family], 0, unicast]))),
    capability(capabilities.refresh, Buffer.alloc(0)),
    capability(capabilities.fourByteAsn, uint32(asn)),
  ];
  if (restartSeconds !== undefined) {
    const kept = families.flatMap((family) => [0, afis[family], unicast, 0x80]);
    const head = uint16((hasRestarted ? 0x8000 : 0) | restartSeconds);
    all.push(capability(capabilities.gracefulRestart, Buffer.concat([head, Buffer.from(kept)])));
  }
  const options = Buffer.concat(all);
  const fixed = [Buffer.from([4]), uint16(twoBytes(asn)), uint16(holdSeconds), addressBytes(routerId)];
  return message(types.open, Buffer.concat([...fixed, Buffer.from([options.length + 2, 2, options.length]), options]));
}

export function encodeNotification(code: number, subcode: number): Buffer {
  return message(types.notification, Buffer.from([code, subcode]));
}

export interface Path {
  readonly nextHop: string;
  readonly asn: number;
  /** Whether the peer is in the same autonomous system (iBGP). */
  readonly isInternal: boolean;
  readonly hasFourByteAsn: boolean;
}

/** Encodes host routes of one address family, split into as many UPDATE messages as needed. */
export function encodeAnnouncements(addresses: readonly string[], path: Path): Buffer[] {
  return inParts(addresses, (family, prefixes) => {
    const nextHop = addressBytes(path.nextHop);
    const attributes = [attribute(1, Buffer.from([0])), ...asPath(path)];
    if (family === 'IPv4') attributes.push(attribute(3, nextHop));
    if (path.isInternal) attributes.push(attribute(5, uint32(100)));
    if (family === 'IPv4') return update(Buffer.alloc(0), attributes, prefixes);
    const reachable = [Buffer.from([0, afis.IPv6, unicast, nextHop.length]), nextHop, Buffer.from([0]), prefixes];
    return update(Buffer.alloc(0), [attribute(14, Buffer.concat(reachable), 0x80), ...attributes], Buffer.alloc(0));
  });
}

export function encodeWithdrawals(addresses: readonly string[]): Buffer[] {
  return inParts(addresses, (family, prefixes) => {
    if (family === 'IPv4') return update(prefixes, [], Buffer.alloc(0));
    const unreachable = Buffer.concat([Buffer.from([0, afis.IPv6, unicast]), prefixes]);
    return update(Buffer.alloc(0), [attribute(15, unreachable, 0x80)], Buffer.alloc(0));
  });
}

/** Encodes the End-of-RIB marker, after which the router drops stale routes from before a restart. */
export function encodeEndOfRoutes(family: IpFamily): Buffer {
  const none = Buffer.alloc(0);
  const marker = attribute(15, Buffer.from([0, afis.IPv6, unicast]), 0x80);
  return update(none, family === 'IPv4' ? [] : [marker], none);
}

/** Decodes the complete messages at the start of `bytes`. `rest` is the incomplete remainder. @throws BgpError */
export function decodeMessages(bytes: Buffer): { messages: Message[]; rest: Buffer } {
  const messages: Message[] = [];
  let rest = bytes;
  while (rest.length >= headerBytes) {
    const length = rest.readUInt16BE(16);
    if (rest.subarray(0, 16).some((byte) => byte !== 0xff))
      throw new BgpError(1, 1, 'the router sent data that is not BGP');
    if (length < headerBytes || length > maxMessageBytes)
      throw new BgpError(1, 2, `the router sent a message with an invalid length of ${length} bytes`);
    if (rest.length < length) break;
    messages.push(decode(rest[18]!, rest.subarray(headerBytes, length)));
    rest = rest.subarray(length);
  }
  return { messages, rest };
}

function decode(type: number, body: Buffer): Message {
  switch (type) {
    case types.open:
      return { type: 'open', open: decodeOpen(body) };
    case types.notification:
      if (body.length < 2) throw new BgpError(1, 2, 'the router sent a truncated NOTIFICATION message');
      return { type: 'notification', code: body[0]!, subcode: body[1]!, text: shutdownText(body) };
    case types.keepalive:
      return { type: 'keepalive' };
    case types.update:
      return { type: 'update' };
    case types.refresh:
      return { type: 'refresh' };
    default:
      throw new BgpError(1, 3, `the router sent a message of the unknown type ${type}`);
  }
}

function decodeOpen(body: Buffer): Open {
  if (body.length < 10 || body.length < 10 + body[9]!)
    throw new BgpError(1, 2, 'the router sent a truncated OPEN message');
  if (body[0] !== 4)
    throw new BgpError(2, 1, `the router uses BGP version ${body[0]}, but only version 4 is supported`);
  let asn = body.readUInt16BE(1);
  let hasFourByteAsn = false;
  let restartSeconds: number | undefined;
  const families = new Set<IpFamily>();
  const known = capabilitiesIn(body.subarray(10, 10 + body[9]!));
  for (const [code, value] of known) {
    if (code === capabilities.fourByteAsn && value.length === 4) {
      asn = value.readUInt32BE(0);
      hasFourByteAsn = true;
    } else if (code === capabilities.multiprotocol && value.length === 4 && value[3] === unicast) {
      const afi = value.readUInt16BE(0);
      if (afi === afis.IPv4) families.add('IPv4');
      if (afi === afis.IPv6) families.add('IPv6');
    } else if (code === capabilities.gracefulRestart && value.length >= 2)
      restartSeconds = value.readUInt16BE(0) & 0xfff;
  }
  // A router without the multiprotocol capability supports only IPv4.
  if (!known.some(([code]) => code === capabilities.multiprotocol)) families.add('IPv4');
  const routerId = [...body.subarray(5, 9)].join('.');
  return { asn, holdSeconds: body.readUInt16BE(3), routerId, families: [...families], hasFourByteAsn, restartSeconds };
}

function capabilitiesIn(options: Buffer): [code: number, value: Buffer][] {
  const found: [number, Buffer][] = [];
  for (const [type, value] of typed(options)) if (type === 2) found.push(...typed(value));
  return found;
}

/** Parses a sequence of type-length-value entries. */
function typed(bytes: Buffer): [type: number, value: Buffer][] {
  const found: [number, Buffer][] = [];
  for (let at = 0; at < bytes.length; ) {
    const end = at + 2 + (bytes[at + 1] ?? 0);
    if (at + 2 > bytes.length || end > bytes.length)
      throw new BgpError(2, 0, 'the router sent an OPEN message with a truncated option');
    found.push([bytes[at]!, bytes.subarray(at + 2, end)]);
    at = end;
  }
  return found;
}

/** Returns the administrator's shutdown message (RFC 9003), if any. */
function shutdownText(body: Buffer): string {
  const hasText = body[0] === 6 && (body[1] === 2 || body[1] === 4) && body.length > 3;
  return hasText ? body.toString('utf8', 3, 3 + body[2]!) : '';
}

/** Splits the prefixes into batches that are sure to fit into one message. */
function inParts(addresses: readonly string[], encode: (family: IpFamily, prefixes: Buffer) => Buffer): Buffer[] {
  if (addresses.length === 0) return [];
  const family = familyOf(addresses[0]!);
  const inEach = family === 'IPv4' ? 700 : 200;
  const messages: Buffer[] = [];
  for (let i = 0; i < addresses.length; i += inEach) {
    const part = addresses.slice(i, i + inEach).map(addressBytes);
    messages.push(encode(family, Buffer.concat(part.flatMap((bytes) => [Buffer.from([8 * bytes.length]), bytes]))));
  }
  return messages;
}

function asPath({ asn, isInternal, hasFourByteAsn }: Path): Buffer[] {
  if (isInternal) return [attribute(2, Buffer.alloc(0))];
  const sequence = (number: Buffer) => Buffer.concat([Buffer.from([2, 1]), number]);
  if (hasFourByteAsn) return [attribute(2, sequence(uint32(asn)))];
  const short = attribute(2, sequence(uint16(twoBytes(asn))));
  return twoBytes(asn) === asn ? [short] : [short, attribute(17, sequence(uint32(asn)), 0xc0)];
}

/** Encodes a path attribute, always with the Extended Length flag and a two-byte length. */
function attribute(type: number, value: Buffer, flags = 0x40): Buffer {
  return Buffer.concat([Buffer.from([flags | 0x10, type]), uint16(value.length), value]);
}

function update(withdrawn: Buffer, attributes: readonly Buffer[], prefixes: Buffer): Buffer {
  const path = Buffer.concat(attributes);
  return message(
    types.update,
    Buffer.concat([uint16(withdrawn.length), withdrawn, uint16(path.length), path, prefixes]),
  );
}

function message(type: number, body: Buffer): Buffer {
  return Buffer.concat([Buffer.alloc(16, 0xff), uint16(headerBytes + body.length), Buffer.from([type]), body]);
}

function twoBytes(asn: number): number {
  return asn > 0xffff ? asTrans : asn;
}

function uint16(value: number): Buffer {
  return Buffer.from([value >> 8, value & 0xff]);
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function addressBytes(address: string): Buffer {
  const digits = familyOf(address) === 'IPv4' ? 8 : 32;
  return Buffer.from(addressToBigint(address).toString(16).padStart(digits, '0'), 'hex');
}
