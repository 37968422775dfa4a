/**
 * Fuzzes a SPDY session as client or server. Its streams are echoed, answered with random bytes, destroyed or refused.
 */
import { setImmediate as turn } from 'node:timers/promises';
import { constants, deflateRawSync } from 'node:zlib';
import type { Prng } from '../../../src/lib/prng.ts';
import { FrameWriter } from '../../../src/lib/spdy/frames.ts';
import { SpdySession, type SpdyStream } from '../../../src/lib/spdy/index.ts';
import { chunks, connectionTo, damage, flood, randomBytes, times, uint32 } from '../bytes.ts';
import type { Target } from '../types.ts';

const amounts = [0, 1, 65_536, 2 ** 31 - 1, 2 ** 32 - 1];

function control(type: number, flags: number, payload: Buffer): Buffer {
  return Buffer.concat([uint32(0x8003_0000 | type, (flags << 24) | payload.length), payload]);
}

/**
 * Generates a compressed header block. The headers are corrupted before compression, because corrupt compressed data
 * would rarely inflate.
 */
function oddHeaders(prng: Prng): Buffer {
  const sized = (bytes: Buffer) => Buffer.concat([uint32(bytes.length), bytes]);
  const name = Buffer.from(prng.pick(['streamtype', '__proto__', '']));
  const value = prng.chance(0.1) ? Buffer.alloc(prng.pick([60_000, 1_000_000])) : randomBytes(prng, 20);
  const plain = damage(prng, Buffer.concat([uint32(1), sized(name), sized(value)]));
  return deflateRawSync(plain, { finishFlush: constants.Z_SYNC_FLUSH });
}

export const target: Target = async (prng) => {
  const isFlood = prng.chance(0.002);
  const role = prng.pick(['server', 'server', 'client'] as const);
  const connection = connectionTo({ reads: !isFlood });
  const use = (stream: SpdyStream) => {
    stream.on('error', () => undefined);
    const way = prng.integer(0, 3);
    if (way === 0) stream.destroy();
    else if (way === 1) stream.end(randomBytes(prng, 100)).resume();
    else stream.pipe(stream);
  };
  const session = new SpdySession(connection, { role, onStream: prng.chance(0.9) ? use : undefined });
  if (role === 'client') use(session.openStream({ streamtype: 'data' }));

  const writer = new FrameWriter();
  let lastId = role === 'server' ? -1 : 0;
  const newId = () => {
    lastId += 2;
    return lastId;
  };
  const id = () => prng.integer(0, lastId + 2);
  const open = () => writer.synStream(newId(), { streamtype: prng.pick(['stdin', 'error']) }, prng.chance(0.2));
  const ping = () => writer.ping(prng.uint32());
  const data = () => writer.data(id(), randomBytes(prng, 200), prng.chance(0.2));
  if (isFlood) {
    const outcome = await flood(connection, ping).finally(() => session.destroy());
    await session.closed;
    return outcome;
  }
  const frames = [
    ...[open, open, ping, data, data, data],
    () => writer.data(id(), Buffer.alloc(prng.pick([0, 40_000]))),
    () => writer.synReply(id(), {}, prng.chance(0.5)),
    () => writer.rstStream(id(), prng.integer(0, 12)),
    () => writer.settings(prng.pick(amounts)),
    () => writer.windowUpdate(id(), prng.pick(amounts)),
    () => writer.goaway(id()),
  ];
  const odd = [
    () => control(prng.integer(0, 11), prng.integer(0, 3), randomBytes(prng, 24)),
    () => control(1, prng.integer(0, 3), Buffer.concat([uint32(newId(), 0), Buffer.alloc(2), oddHeaders(prng)])),
  ];
  const rest = () => times(prng.integer(0, 25), () => prng.pick(prng.chance(0.04) ? odd : frames)());
  for (const chunk of chunks(prng, damage(prng, Buffer.concat([open(), ...rest()])))) {
    connection.push(chunk);
    if (prng.chance(0.3)) await turn();
  }
  connection.push(null);
  await turn();
  // Reads the session's result only if it has already closed, because an unread stream may keep it open forever.
  const failure = await Promise.race([session.closed, turn()]);
  session.destroy();
  await session.closed;
  if (failure instanceof TypeError) throw failure;
  return failure ? 'refused' : 'accepted';
};
