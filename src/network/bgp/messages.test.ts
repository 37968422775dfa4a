import { describe, expect, it } from 'vitest';
import {
  decodeMessages,
  encodeAnnouncements,
  encodeEndOfRoutes,
  encodeNotification,
  encodeOpen,
  encodeWithdrawals,
  keepalive,
  type Open,
} from './messages.ts';

const open: Open = {
  asn: 4_200_000_000,
  holdSeconds: 9,
  routerId: '192.0.2.7',
  families: ['IPv4', 'IPv6'],
  hasFourByteAsn: true,
  restartSeconds: 30,
};
const body = (message: Buffer) => message.toString('hex', 19);
const path = { nextHop: '192.0.2.7', asn: 64_512, isInternal: false, hasFourByteAsn: true };

describe('BGP messages', () => {
  it('decode correctly when the stream is split at any byte', () => {
    const bytes = Buffer.concat([encodeOpen({ ...open, hasRestarted: true }), keepalive, encodeNotification(6, 2)]);
    const expected = [
      { type: 'open', open },
      { type: 'keepalive' },
      { type: 'notification', code: 6, subcode: 2, text: '' },
    ];
    expect(decodeMessages(bytes)).toEqual({ messages: expected, rest: Buffer.alloc(0) });
    for (let cut = 0; cut < bytes.length; cut++) {
      const first = decodeMessages(bytes.subarray(0, cut));
      const second = decodeMessages(Buffer.concat([first.rest, bytes.subarray(cut)]));
      expect([...first.messages, ...second.messages]).toEqual(expected);
    }
  });

  it('of type OPEN without capabilities are decoded as IPv4 only', () => {
    const old = Buffer.from(`${'ff'.repeat(16)}001d0104fc01005ac000020100`, 'hex');
    expect(decodeMessages(old).messages).toEqual([
      {
        type: 'open',
        open: { asn: 64_513, holdSeconds: 90, routerId: '192.0.2.1', families: ['IPv4'], hasFourByteAsn: false },
      },
    ]);
  });

  it('that are malformed are rejected with the right error code', () => {
    const broken = (change: (bytes: Buffer) => void) => {
      const bytes = encodeOpen(open);
      change(bytes);
      return () => decodeMessages(bytes);
    };
    expect(broken((bytes) => bytes.fill(0, 0, 1))).toThrow(expect.objectContaining({ code: 1, subcode: 1 }));
    expect(broken((bytes) => bytes.writeUInt16BE(5_000, 16))).toThrow(expect.objectContaining({ code: 1, subcode: 2 }));
    expect(broken((bytes) => bytes.fill(9, 18, 19))).toThrow(expect.objectContaining({ code: 1, subcode: 3 }));
    expect(broken((bytes) => bytes.fill(3, 19, 20))).toThrow(expect.objectContaining({ code: 2, subcode: 1 }));
    expect(broken((bytes) => bytes.fill(200, 32, 33))).toThrow(expect.objectContaining({ code: 2 }));
  });
});

describe('UPDATE messages', () => {
  it('announce and withdraw host routes with their path attributes', () => {
    const [message, ...more] = encodeAnnouncements(['198.51.100.1', '198.51.100.2'], path);
    expect(more).toEqual([]);
    // ORIGIN, AS_PATH and NEXT_HOP, then two prefixes of 32 bits.
    expect(body(message!)).toBe(
      '0000' +
        '0017' +
        '5001000100' +
        '50020006' +
        '02010000fc00' +
        '50030004' +
        'c0000207' +
        '20c6336401' +
        '20c6336402',
    );
    expect(body(encodeWithdrawals(['198.51.100.1'])[0]!)).toBe('0005' + '20c6336401' + '0000');
    expect(body(encodeEndOfRoutes('IPv4'))).toBe('00000000');
  });

  it('add AS4_PATH for a router without four-byte ASNs, and have an empty AS_PATH for iBGP', () => {
    const large = { ...path, asn: 4_200_000_000, hasFourByteAsn: false };
    expect(body(encodeAnnouncements(['198.51.100.1'], large)[0]!)).toMatch(/5002000402015ba0.*d01100060201fa56ea00/);
    const internal = { ...path, isInternal: true };
    expect(body(encodeAnnouncements(['198.51.100.1'], internal)[0]!)).toMatch(/50020000.*5005000400000064/);
  });

  it('carry IPv6 routes in multiprotocol attributes', () => {
    const nextHop = '2001:db8::7';
    const [message] = encodeAnnouncements(['2001:db8:1::1'], { ...path, nextHop });
    const reachable = `00020110${'20010db8'}${'0'.repeat(22)}070080${'20010db80001'}${'0'.repeat(18)}01`;
    expect(body(message!)).toContain(`900e0026${reachable}`);
    expect(body(encodeWithdrawals(['2001:db8:1::1'])[0]!)).toContain('900f0014000201');
    expect(body(encodeEndOfRoutes('IPv6'))).toBe('00000007900f0003000201');
  });

  it('are split to stay within the message size limit', () => {
    for (const prefix of ['198.51.', '2001:db8::']) {
      const addresses = Array.from(
        { length: 2_000 },
        (_, i) => `${prefix}${i >> 8}${prefix.includes('.') ? '.' : ':'}${i & 255}`,
      );
      const messages = encodeAnnouncements(addresses, { ...path, nextHop: addresses[0]! });
      expect(messages.length).toBeGreaterThan(1);
      for (const message of [...messages, ...encodeWithdrawals(addresses)]) expect(message.length).toBeLessThan(4_097);
    }
  });
});
