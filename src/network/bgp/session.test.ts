import type { Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { IpFamily } from '../../api/meta/address-range.ts';
import { ManualClock } from '../../lib/clock.ts';
import { decodeMessages, encodeNotification, encodeOpen, keepalive, type Message, type Open } from './messages.ts';
import { BgpSession, type SessionState } from './session.ts';

const router: Open = {
  asn: 64_513,
  holdSeconds: 90,
  routerId: '192.0.2.1',
  families: ['IPv4'],
  hasFourByteAsn: true,
};

/** Starts a session for a node in AS 64512, with a router that the test controls. */
function start() {
  const clock = new ManualClock();
  const states: SessionState[] = [];
  const connections: { write(bytes: Buffer): Promise<void>; heard(): Promise<string[]> }[] = [];
  const session = new BgpSession({
    peer: { address: '192.0.2.1', asn: 64_513 },
    asn: 64_512,
    routerId: '192.0.2.7',
    nextHops: new Map<IpFamily, string>([['IPv4', '192.0.2.7']]),
    connect() {
      const [ours, theirs] = duplexPair();
      let received = Buffer.alloc(0);
      theirs.on('data', (data: Buffer) => {
        received = Buffer.concat([received, data]);
      });
      const settle = async () => {
        for (let i = 0; i < 10; i++) await turn();
      };
      connections.push({
        async write(bytes) {
          theirs.write(bytes);
          await settle();
        },
        async heard() {
          await settle();
          const { messages } = decodeMessages(received);
          received = Buffer.alloc(0);
          return messages.map((message: Message) =>
            message.type === 'notification' ? `${message.code}/${message.subcode}` : message.type,
          );
        },
      });
      setImmediate(() => ours.emit('connect'));
      return Object.assign(ours, { destroySoon: () => ours.end() }) as unknown as Socket;
    },
    onState: (state) => states.push(state),
    random: () => 1,
    clock,
  });
  return { session, clock, states, connections };
}

it('announces routes once the session is established, then sends only changes and keepalives', async () => {
  const { session, clock, states, connections } = start();
  const [connection] = connections;
  session.announce(['198.51.100.1']);
  expect(await connection!.heard()).toEqual(['open']);
  await connection!.write(encodeOpen(router));
  expect([await connection!.heard(), states]).toEqual([['keepalive'], []]);
  await connection!.write(keepalive);
  expect([await connection!.heard(), states]).toEqual([['update', 'update'], [{ isUp: true }]]);
  session.announce(['198.51.100.1']);
  expect(await connection!.heard()).toEqual([]);
  session.announce(['198.51.100.2']);
  expect(await connection!.heard()).toEqual(['update', 'update']);
  clock.advance(3_000);
  expect(await connection!.heard()).toEqual(['keepalive']);
  session.stop(true);
  expect(await connection!.heard()).toEqual(['6/3']);
});

it('closes the session when the hold timer expires, and reconnects with backoff', async () => {
  const { clock, states, connections } = start();
  await connections[0]!.heard();
  await connections[0]!.write(Buffer.concat([encodeOpen(router), keepalive]));
  clock.advance(9_000);
  expect((await connections[0]!.heard()).at(-1)).toBe('4/0');
  expect(states.at(-1)).toEqual({ isUp: false, problem: 'the router has been silent for 9 s' });
  const counts = [1_000, 10_000, 1_999, 1].map((ms) => {
    clock.advance(ms);
    return connections.length;
  });
  expect(counts).toEqual([2, 2, 2, 3]);
});

it.each<[string, Partial<Open>, string, string]>([
  ['in the wrong autonomous system', { asn: 64_514 }, '2/2', 'the router is in autonomous system 64514, not 64513'],
  [
    'without an identifier',
    { routerId: '0.0.0.0' },
    '2/3',
    "the router's identifier 0.0.0.0 is invalid or equals this node's",
  ],
  [
    'with too short a hold time',
    { holdSeconds: 1 },
    '2/6',
    'the router proposes a hold time of 1 s, but the minimum is 3 s',
  ],
])('refuses a router %s', async (_, change, code, problem) => {
  const { states, connections } = start();
  await connections[0]!.heard();
  await connections[0]!.write(encodeOpen({ ...router, ...change }));
  expect([await connections[0]!.heard(), states]).toEqual([[code], [{ isUp: false, problem }]]);
});

it("explains a router's NOTIFICATION", async () => {
  const { states, connections } = start();
  await connections[0]!.write(encodeNotification(2, 2));
  expect(states[0]!.problem).toContain('it expects another autonomous system');
});
