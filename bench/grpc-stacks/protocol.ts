/** The names, messages and gRPC framing that the clients and servers of this benchmark share. */
import type { Readable } from 'node:stream';

export const stacks = ['lean-grpc', 'node:http2', 'grpc-js'] as const;
export type Stack = (typeof stacks)[number];

export const unaryPath = '/bench.Bench/Unary';
export const streamPath = '/bench.Bench/Stream';
export const request: Buffer = Buffer.alloc(1_024, 1);
export const reply: Buffer = Buffer.alloc(64, 2);

const prefixBytes = 5;

export const unchanged = (bytes: Buffer): Buffer => bytes;

export function framed(message: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(prefixBytes + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  message.copy(bytes, prefixBytes);
  return bytes;
}

export function readMessages(stream: Readable, onMessage: () => void): void {
  let rest: Buffer = Buffer.alloc(0);
  stream.on('data', (chunk: Buffer) => {
    rest = rest.length > 0 ? Buffer.concat([rest, chunk]) : chunk;
    while (rest.length >= prefixBytes && rest.length >= prefixBytes + rest.readUInt32BE(1)) {
      rest = rest.subarray(prefixBytes + rest.readUInt32BE(1));
      onMessage();
    }
  });
}
