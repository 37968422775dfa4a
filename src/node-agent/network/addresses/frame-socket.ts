/**
 * Sends and receives raw Ethernet frames of one EtherType on one link. Node.js has no packet sockets, so this calls the
 * C library through `node:ffi` (Node.js 26 and later). The socket is not part of the event loop, so the caller must
 * poll it.
 */
import { etherTypes } from '../../../network/addresses/link-frames.ts';

export interface FrameSocket {
  /** Best effort: a frame that cannot be sent is dropped. */
  send(frame: Buffer): void;
  /**
   * Returns up to `maxFrames` queued frames, each truncated to `maxFrameBytes`. Frames from the link's own MAC address
   * are skipped.
   */
  receive(): Buffer[];
  close(): void;
}

/** Constants from packet(7), socket(7) and classic BPF. */
const packetFamily = 17;
const rawType = 3;
const closeOnExec = 0x80000;
const withoutWaiting = 0x40;
const socketLevel = 1;
const attachFilter = 26;
const maxFrameBytes = 128;
/** The limit per poll. Further frames stay queued in the kernel, which drops them when its buffer is full. */
const maxFrames = 256;

/**
 * A BPF filter that accepts only neighbor advertisements (ICMPv6 type 136). Columns: opcode, jump if true, jump if
 * false, value.
 */
const advertisementsOnly: readonly (readonly [number, number, number, number])[] = [
  [0x30, 0, 0, 14 + 6],
  [0x15, 0, 3, 58],
  [0x30, 0, 0, 14 + 40],
  [0x15, 0, 1, 136],
  [0x06, 0, 0, maxFrameBytes],
  [0x06, 0, 0, 0],
];

/**
 * Returns undefined if this Node.js version or this host cannot open packet sockets, or the socket cannot be set up on
 * the link.
 */
export function openFrameSocket(link: { ifindex: number; mac: string }, type: number): FrameSocket | undefined {
  let functions: ReturnType<typeof loadFunctions>;
  try {
    functions = loadFunctions();
  } catch {
    return undefined;
  }
  const { socket, bind, setsockopt, send, recv, close } = functions;
  // With protocol 0, the socket receives nothing until the filter is attached and it is bound.
  const descriptor = socket(packetFamily, rawType | closeOnExec, 0);
  if (descriptor < 0) return undefined;
  const isFiltered = type !== etherTypes.ipv6 || setsockopt(descriptor, socketLevel, attachFilter, ...filter()) === 0;
  if (!isFiltered || bind(descriptor, place(link.ifindex, type), 20) !== 0) {
    close(descriptor);
    return undefined;
  }
  const own = Buffer.from(link.mac.replaceAll(':', ''), 'hex');
  const buffer = Buffer.alloc(maxFrameBytes);
  return {
    send: (frame) => void send(descriptor, frame, BigInt(frame.length), withoutWaiting),
    receive() {
      const frames: Buffer[] = [];
      for (let i = 0; i < maxFrames; i++) {
        const length = Number(recv(descriptor, buffer, BigInt(maxFrameBytes), withoutWaiting));
        if (length <= 0) break;
        if (!buffer.subarray(6, 12).equals(own)) frames.push(Buffer.from(buffer.subarray(0, length)));
      }
      return frames;
    },
    close: () => void close(descriptor),
  };
}

function loadFunctions() {
  return process.getBuiltinModule('node:ffi').dlopen(null, {
    socket: { arguments: ['int32', 'int32', 'int32'], return: 'int32' },
    bind: { arguments: ['int32', 'buffer', 'uint32'], return: 'int32' },
    setsockopt: { arguments: ['int32', 'int32', 'int32', 'buffer', 'uint32'], return: 'int32' },
    send: { arguments: ['int32', 'buffer', 'uint64', 'int32'], return: 'int64' },
    recv: { arguments: ['int32', 'buffer', 'uint64', 'int32'], return: 'int64' },
    close: { arguments: ['int32'], return: 'int32' },
  }).functions;
}

/** Encodes a `struct sockaddr_ll`. */
function place(ifindex: number, type: number): Buffer {
  const address = Buffer.alloc(20);
  address.writeUInt16LE(packetFamily, 0);
  address.writeUInt16BE(type, 2);
  address.writeInt32LE(ifindex, 4);
  return address;
}

/** Returns the filter as a `struct sock_fprog`, and the size of that struct. */
function filter(): [program: Buffer, bytes: number] {
  const { getRawPointer } = process.getBuiltinModule('node:ffi');
  const program = Buffer.alloc(16);
  program.writeUInt16LE(advertisementsOnly.length, 0);
  program.writeBigUInt64LE(getRawPointer(instructions), 8);
  return [program, program.length];
}

/** Lives as long as the process, because the kernel reads the instructions through a raw pointer. */
const instructions = Buffer.alloc(8 * advertisementsOnly.length);
advertisementsOnly.forEach(([code, ifTrue, ifFalse, value], i) => {
  instructions.writeUInt16LE(code, 8 * i);
  instructions.writeUInt8(ifTrue, 8 * i + 2);
  instructions.writeUInt8(ifFalse, 8 * i + 3);
  instructions.writeUInt32LE(value, 8 * i + 4);
});
