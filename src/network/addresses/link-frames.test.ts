import { expect, it } from 'vitest';
import { announcement, probe, readClaim } from './link-frames.ts';

const mac = '02:00:00:00:00:0a';

it('an IPv4 or IPv6 announcement is parsed as a claim to its address', () => {
  expect(readClaim(announcement('192.0.2.1', mac))).toEqual({ address: '192.0.2.1', mac });
  expect(readClaim(announcement('2001:db8::1', mac))).toEqual({ address: '2001:db8::1', mac });
});

it('a probe is not parsed as a claim to its address', () => {
  expect(readClaim(probe('192.0.2.1', mac))).toBeUndefined();
  expect(readClaim(probe('2001:db8::1', mac))).toBeUndefined();
});

it('frames match the wire format of the RFCs', () => {
  expect(announcement('192.0.2.1', mac).toString('hex')).toBe(
    `ffffffffffff02000000000a08060001080006040001${'02000000000a'}c0000201${'0'.repeat(12)}c0000201`,
  );
  // RFC 4443: the sum over pseudo header and message, with its checksum, is all ones.
  const frame = probe('2001:db8::12:3456', mac);
  expect(frame.subarray(0, 6).toString('hex')).toBe('3333ff123456');
  let sum = 24 + 58;
  for (let i = 14 + 8; i < frame.length; i += 2) sum += frame.readUInt16BE(i);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  expect(sum).toBe(0xffff);
});

it('ignores frames that are truncated, routed or of another protocol', () => {
  const whole = announcement('2001:db8::1', mac);
  for (let length = 0; length < 78; length++) expect(readClaim(whole.subarray(0, length))).toBeUndefined();
  const routed = Buffer.from(whole);
  routed[14 + 7] = 254;
  expect(readClaim(routed)).toBeUndefined();
  const other = Buffer.from(announcement('192.0.2.1', mac));
  other.writeUInt16BE(0x0800, 12);
  expect(readClaim(other)).toBeUndefined();
});
