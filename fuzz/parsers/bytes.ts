/** Helpers that generate seeded bytes, corrupt them, and simulate a peer that sends them. */
import { Duplex } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import type { Prng } from '../../src/lib/prng.ts';

/**
 * A peer that never reads stops sending once it has sent `floodBytes`. At most `maxUnsentBytes` of responses may be
 * queued for that peer.
 */
export const floodBytes = 8 * 2 ** 20;
export const maxUnsentBytes = 2 * 2 ** 20;

const edges = [0, 1, 0x7f, 0x80, 0xff];

export function randomBytes(prng: Prng, maxLength: number): Buffer {
  return Buffer.from(times(prng.integer(0, maxLength), () => prng.uint32() & 0xff));
}

export function times<T>(count: number, make: () => T): T[] {
  return Array.from({ length: count }, make);
}

export function uint32(...values: number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  for (const [index, value] of values.entries()) bytes.writeUInt32BE(value >>> 0, 4 * index);
  return bytes;
}

/**
 * Returns a copy with up to four random changes. A third of the copies are unchanged, so that some cases get deep into
 * the protocol.
 */
export function damage(prng: Prng, valid: Uint8Array): Buffer {
  let bytes = Buffer.from(valid);
  for (let left = prng.pick([0, 0, 1, 1, 2, 4]); left > 0 && bytes.length > 0; left--) {
    const at = prng.integer(0, bytes.length - 1);
    const end = Math.min(bytes.length, at + prng.pick([1, 2, 4, 10, 50]));
    const [before, part, after] = [bytes.subarray(0, at), bytes.subarray(at, end), bytes.subarray(end)];
    const change = prng.integer(0, 6);
    if (change === 0) bytes[at]! ^= 1 << prng.integer(0, 7);
    else if (change === 1) bytes[at] = prng.integer(0, 255);
    else if (change === 2) part.fill(prng.pick(edges));
    else if (change === 3) bytes = Buffer.concat([before, after]);
    else if (change === 4) bytes = Buffer.concat([before, randomBytes(prng, 8), part, after]);
    else if (change === 5) bytes = Buffer.concat([before, ...times(prng.pick([2, 3, 200]), () => part), after]);
    else bytes = before;
  }
  return bytes;
}

/** Splits the bytes into chunks of random size, as a network might. */
export function* chunks(prng: Prng, bytes: Buffer): Generator<Buffer> {
  const maxLength = Math.max(prng.pick([3, 40, 1_500, 65_536]), Math.min(65_536, bytes.length >> 6));
  for (let at = 0; at < bytes.length; ) {
    const end = at + prng.integer(1, maxLength);
    yield bytes.subarray(at, end);
    at = end;
  }
}

/** Returns our end of a connection whose peer reads either everything or nothing. */
export function connectionTo(peer: { readonly reads: boolean }): Duplex {
  return new Duplex({ read: () => undefined, write: (_, __, done) => peer.reads && done() });
}

/**
 * Acts as a peer that never reads. It sends until our end stops reading or closes, or until `floodBytes` are sent, and
 * returns a label for the outcome.
 *
 * @throws Error if our end queues more than `maxUnsentBytes` of responses
 */
export async function flood(connection: Duplex, next: () => Buffer): Promise<string> {
  for (let sent = 0; sent < floodBytes; ) {
    const bytes = Buffer.concat(times(500, next));
    sent += bytes.length;
    connection.push(bytes);
    await turn();
    const unsent = connection.writableLength;
    if (unsent > maxUnsentBytes) throw new Error(`${unsent} bytes wait for a peer that does not read`);
    if (!connection.writable) return 'flood: closed';
    if (connection.readableLength > 2 * bytes.length) return 'flood: held back';
  }
  return 'flood: taken';
}
