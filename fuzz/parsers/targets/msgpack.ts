/**
 * Fuzzes the log receiver's MessagePack reader: framing, values, and the modes and records of the Fluentd forward
 * protocol.
 */
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { MsgpackError, MsgpackFrames } from '../../../src/lib/msgpack/index.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import { readForwardMessage } from '../../../src/log-agent/receivers/read-forward-message.ts';
import { EntryRecords } from '../../../src/log-agent/receivers/record-of-entry.ts';
import { chunks, damage, randomBytes, times, uint32 } from '../bytes.ts';
import type { Target } from '../types.ts';

const maxBytes = 32 * 2 ** 20;
const names = ['log', 'message', 'kubernetes', 'labels', 'pod_name', 'stream', 'chunk', '__proto__', 'toString'];

const typed = (type: number, ...parts: Buffer[]) => Buffer.concat([Buffer.from([type]), ...parts]);
const text = (content: string) => typed(0xa0 | content.length, Buffer.from(content));
const binary = (bytes: Buffer) => typed(0xc6, uint32(bytes.length), bytes);
const array = (...items: Buffer[]) => typed(0x90 | items.length, ...items);
const map = (...pairs: Buffer[][]) => typed(0x80 | pairs.length, ...pairs.flat());

function record(prng: Prng, depth = 0): Buffer {
  const key = () => (prng.chance(0.95) ? text(prng.pick(names)) : value(prng, depth + 1));
  return map(...times(prng.integer(0, 4), () => [key(), value(prng, depth + 1)]));
}

function value(prng: Prng, depth: number): Buffer {
  const kind = prng.integer(0, depth > 3 ? 4 : 7);
  if (kind === 0) return typed(prng.pick([0, 0x7f, 0xc0, 0xc2, 0xc3, 0xe0, 0xff]));
  if (kind === 1) return typed(prng.pick([0xca, 0xce, 0xd2]), uint32(prng.uint32()));
  if (kind === 2) return typed(prng.pick([0xcb, 0xcf, 0xd3]), uint32(prng.uint32(), prng.uint32()));
  if (kind === 3) return prng.pick([text(prng.pick(names)), binary(randomBytes(prng, 20))]);
  if (kind === 4) return typed(0xd7, Buffer.from([prng.integer(0, 1)]), uint32(prng.uint32(), prng.uint32()));
  return kind === 5 ? array(...times(prng.integer(0, 3), () => value(prng, depth + 1))) : record(prng, depth);
}

/** Generates a value that needs far more memory or stack to decode than its size suggests. */
function expensive(prng: Prng): Buffer {
  const count = prng.pick([100_000, 500_000, 3_900_000, 30_000_000]);
  if (prng.chance(0.2)) return Buffer.concat([Buffer.alloc(count, 0x91), typed(0)]);
  return typed(0xdd, uint32(count), Buffer.alloc(count, prng.pick([0x80, 0x90, 0xa0, 0])));
}

function message(prng: Prng): Buffer {
  const fields = () => (prng.chance(0.00005) ? map([text('log'), expensive(prng)]) : record(prng));
  const entries = times(prng.integer(0, 4), () => array(value(prng, 3), fields()));
  const mode = prng.pick(['single', 'list', 'text', 'gzip', 'zstd', 'constructor']);
  if (mode === 'single') return array(text('tag'), value(prng, 3), fields(), record(prng));
  if (mode === 'list') return array(text('tag'), array(...entries), record(prng));
  const plain = damage(prng, Buffer.concat(entries));
  const packed = mode === 'gzip' ? gzipSync(plain, { level: 1 }) : mode === 'zstd' ? zstdCompressSync(plain) : plain;
  const compressed = prng.chance(0.95) ? text(mode) : value(prng, 3);
  return array(text('tag'), binary(packed), map([text('compressed'), compressed], [text('chunk'), value(prng, 3)]));
}

export const target: Target = async (prng) => {
  const frames = new MsgpackFrames(maxBytes);
  try {
    for (const chunk of chunks(prng, damage(prng, Buffer.concat(times(prng.integer(1, 2), () => message(prng)))))) {
      for (const bytes of frames.push(chunk)) {
        const read = await readForwardMessage(bytes, maxBytes);
        const records = new EntryRecords(read?.tag ?? '', 'node');
        for (const entry of read?.entries ?? []) if (entry) records.of(entry, 'id', 0n);
      }
    }
    return frames.waitingBytes > 0 ? 'incomplete' : 'accepted';
  } catch (error) {
    if (error instanceof MsgpackError) return 'refused';
    if (/^(Z_|ZSTD_|ERR_BUFFER_TOO_LARGE)/.test((error as NodeJS.ErrnoException).code ?? '')) return 'not inflated';
    throw error;
  }
};
