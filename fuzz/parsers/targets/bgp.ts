/** Fuzzes a BGP session that announces addresses to a router, which sends arbitrary messages. */
import type { Socket } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import { ManualClock } from '../../../src/lib/clock.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import { encodeAnnouncements, encodeOpen, keepalive } from '../../../src/network/bgp/messages.ts';
import { BgpSession } from '../../../src/network/bgp/session.ts';
import { chunks, connectionTo, damage, flood, randomBytes, times } from '../bytes.ts';
import type { Target } from '../types.ts';

const peer = { address: '192.0.2.1', asn: 64_513 };
const addresses = ['198.51.100.1', '198.51.100.2', '2001:db8::1'];
const path = { nextHop: peer.address, asn: peer.asn, isInternal: false, hasFourByteAsn: true };
const refresh = message(5, Buffer.from([0, 1, 0, 1]));

function message(type: number, body: Buffer): Buffer {
  const length = 19 + body.length;
  return Buffer.concat([Buffer.alloc(16, 0xff), Buffer.from([length >> 8, length & 0xff, type]), body]);
}

function open(prng: Prng): Buffer {
  return encodeOpen({
    asn: peer.asn,
    holdSeconds: prng.pick([0, 3, 90, 65_535]),
    routerId: peer.address,
    families: prng.pick([['IPv4'], ['IPv6'], ['IPv4', 'IPv6']] as const),
    hasFourByteAsn: true,
    restartSeconds: prng.pick([undefined, 120]),
  });
}

function anyMessage(prng: Prng): Buffer {
  if (prng.chance(0.9)) return prng.pick([keepalive, refresh, ...encodeAnnouncements(['203.0.113.1'], path)]);
  const notification = Buffer.concat([Buffer.from([prng.integer(0, 8), prng.integer(0, 12)]), randomBytes(prng, 30)]);
  return prng.pick([open(prng), message(3, notification), message(prng.integer(0, 6), randomBytes(prng, 40))]);
}

export const target: Target = async (prng) => {
  const isFlood = prng.chance(0.001);
  const clock = new ManualClock();
  let connection = connectionTo({ reads: true });
  let outcome = 'waiting';
  const session = new BgpSession({
    peer,
    asn: prng.pick([64_512, peer.asn, 4_200_000_000]),
    routerId: '192.0.2.7',
    nextHops: new Map([
      ['IPv4', '192.0.2.7'],
      ['IPv6', '2001:db8::7'],
    ]),
    connect() {
      const made = connectionTo({ reads: !isFlood });
      connection = made;
      return Object.assign(made, { destroySoon: () => made.end() }) as unknown as Socket;
    },
    onState({ isUp }) {
      outcome = isUp ? 'up' : 'ended';
    },
    random: () => prng.float(),
    clock,
  });
  session.announce(addresses);
  connection.emit('connect');
  try {
    if (isFlood) {
      connection.push(Buffer.concat([open(prng), keepalive]));
      return await flood(connection, () => refresh);
    }
    // Corrupts the body of the OPEN message but not its header, so that the parser gets as far as the options.
    const first = message(1, damage(prng, open(prng).subarray(19)).subarray(0, 4_000));
    const rest = Buffer.concat(times(prng.integer(0, 10), () => anyMessage(prng)));
    await turn();
    for (const chunk of chunks(prng, Buffer.concat([first, damage(prng, rest)]))) {
      connection.emit('data', chunk);
      if (prng.chance(0.02)) clock.advance(prng.pick([1_000, 100_000]));
      if (prng.chance(0.02)) session.announce(addresses.filter(() => prng.chance(0.5)));
    }
    return outcome;
  } finally {
    session.stop(prng.chance(0.5));
  }
};
