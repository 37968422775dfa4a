/**
 * Adds and removes addresses through rtnetlink(7), in process. Starting `ip` for each change can take a second on a
 * busy host, during which two nodes would serve the address. Requires `node:ffi` (Node.js 26 and later).
 */
import { addressBytes } from '../../../network/addresses/link-frames.ts';
import type { HostAddresses } from './host-addresses.ts';
import type { Link } from './link-voice.ts';

const netlinkFamily = 16;
const rawType = 3;
const closeOnExec = 0x80000;
const withoutWaiting = 0x40;
const messages = { newAddress: 20, deleteAddress: 21, getLink: 18, getRoute: 26, error: 2 } as const;
const flags = { request: 1, acknowledge: 4, replace: 0x100, create: 0x400 } as const;
const headerBytes = 16;
const families = { 4: 2, 16: 10 } as const;
const withoutDetection = 2;
const withoutRoute = 0x200;
const loopback = 0x8;
/** The index of `lo` in every network namespace. */
const loopbackIndex = 1;
const lowerUp = 0x10000;
const missing = new Set([-99, -19]);
const maxAnswerBytes = 32 * 1024;

export interface RouteNetlink extends Omit<HostAddresses, 'present'> {
  /**
   * Adds or renews the addresses on the loopback link for `seconds`, as preferred addresses and without a prefix route.
   * @throws Error
   */
  holdLoopback(addresses: readonly string[], seconds: number): void;
}

/** Returns undefined if this Node.js version or this host cannot open a netlink socket. */
export function openRouteNetlink(): RouteNetlink | undefined {
  try {
    return createNetlink();
  } catch {
    return undefined;
  }
}

function createNetlink(): RouteNetlink | undefined {
  const { socket, send, recv } = process.getBuiltinModule('node:ffi').dlopen(null, {
    socket: { arguments: ['int32', 'int32', 'int32'], return: 'int32' },
    send: { arguments: ['int32', 'buffer', 'uint64', 'int32'], return: 'int64' },
    recv: { arguments: ['int32', 'buffer', 'uint64', 'int32'], return: 'int64' },
  }).functions;
  // The socket stays open for the life of the process.
  const descriptor = socket(netlinkFamily, rawType | closeOnExec, 0);
  if (descriptor < 0) return undefined;
  const buffer = Buffer.alloc(maxAnswerBytes);

  /** Sends a request and reads the response, which the kernel has queued by the time `send` returns. @throws Error */
  const ask = (type: number, more: number, body: Buffer, allowed: ReadonlySet<number> = new Set()): Buffer => {
    const header = Buffer.alloc(headerBytes);
    header.writeUInt32LE(headerBytes + body.length, 0);
    header.writeUInt16LE(type, 4);
    header.writeUInt16LE(flags.request | more, 6);
    const message = Buffer.concat([header, body]);
    send(descriptor, message, BigInt(message.length), 0);
    const length = Number(recv(descriptor, buffer, BigInt(maxAnswerBytes), withoutWaiting));
    if (length < headerBytes) throw new Error(`the kernel did not respond to an rtnetlink message of type ${type}`);
    const code = buffer.readUInt16LE(4) === messages.error ? buffer.readInt32LE(headerBytes) : 0;
    if (code !== 0 && !allowed.has(code))
      throw new Error(`the kernel rejected an rtnetlink message of type ${type} (errno ${-code})`);
    return Buffer.from(buffer.subarray(headerBytes, length));
  };

  const give = (...parts: readonly Buffer[]): void => {
    ask(messages.newAddress, flags.acknowledge | flags.create | flags.replace, Buffer.concat(parts));
  };

  const linkOf = (ifindex: number): Link => {
    const info = Buffer.alloc(16);
    info.writeInt32LE(ifindex, 4);
    const answer = ask(messages.getLink, 0, info);
    const found = answer.readUInt32LE(8);
    if ((found & loopback) !== 0) throw new Error('the load balancer address is already assigned to this host');
    const attributes = attributesIn(answer.subarray(16));
    const mac = [...(attributes.get(1) ?? [])].map((byte) => byte.toString(16).padStart(2, '0')).join(':');
    const name = (attributes.get(3) ?? Buffer.alloc(0)).toString().replace(/\0.*$/, '');
    return { name, ifindex, mac, isUp: (found & lowerUp) !== 0 };
  };

  return {
    async linkTo(address) {
      const bytes = addressBytes(address);
      const head = Buffer.alloc(12);
      head[0] = families[bytes.length as 4 | 16];
      head[1] = 8 * bytes.length;
      const answer = ask(messages.getRoute, 0, Buffer.concat([head, attribute(1, bytes)]));
      const ifindex = attributesIn(answer.subarray(12)).get(4)?.readInt32LE(0);
      if (ifindex === undefined) throw new Error(`this node has no route to ${address}`);
      return linkOf(ifindex);
    },
    refresh: async ({ ifindex }) => linkOf(ifindex),
    async hold(links, seconds) {
      // A preferred lifetime of 0 keeps the address from being the source of the node's own connections.
      for (const [address, link] of links) give(addressMessage(address, link), lifetimes(0, seconds));
    },
    holdLoopback(addresses, seconds) {
      const more = Buffer.alloc(4);
      more.writeUInt32LE(withoutRoute);
      for (const address of addresses)
        give(addressMessage(address, { ifindex: loopbackIndex }), lifetimes(seconds, seconds), attribute(8, more));
    },
    async release(links) {
      for (const [address, link] of links)
        ask(messages.deleteAddress, flags.acknowledge, addressMessage(address, link), missing);
    },
  };
}

/** Builds a `struct ifaddrmsg` for the address with a host prefix length. */
function addressMessage(address: string, { ifindex }: Pick<Link, 'ifindex'>): Buffer {
  const bytes = addressBytes(address);
  const head = Buffer.alloc(8);
  head[0] = families[bytes.length as 4 | 16];
  head[1] = 8 * bytes.length;
  head[2] = bytes.length === 16 ? withoutDetection : 0;
  head.writeUInt32LE(ifindex, 4);
  return Buffer.concat([head, attribute(2, bytes), attribute(1, bytes)]);
}

function lifetimes(preferredSeconds: number, validSeconds: number): Buffer {
  const value = Buffer.alloc(16);
  value.writeUInt32LE(preferredSeconds, 0);
  value.writeUInt32LE(validSeconds, 4);
  return attribute(6, value);
}

function attribute(type: number, value: Buffer): Buffer {
  const head = Buffer.alloc(4);
  head.writeUInt16LE(4 + value.length, 0);
  head.writeUInt16LE(type, 2);
  return Buffer.concat([head, value, Buffer.alloc(-value.length & 3)]);
}

function attributesIn(bytes: Buffer): Map<number, Buffer> {
  const found = new Map<number, Buffer>();
  for (let at = 0; at + 4 <= bytes.length; ) {
    const length = bytes.readUInt16LE(at);
    if (length < 4) break;
    found.set(bytes.readUInt16LE(at + 2) & 0x3fff, bytes.subarray(at + 4, at + length));
    at += (length + 3) & ~3;
  }
  return found;
}
