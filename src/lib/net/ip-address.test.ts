import fc from 'fast-check';
import { expect, test } from 'vitest';
import { addressAt, formatIp, parseCidr, parseIp, parseLooseCidr } from './ip-address.ts';

test.each([
  '010.0.0.1',
  '0x7f.0.0.1',
  '127.1',
  '2130706433',
  '1.2.3.256',
  ' 1.2.3.4',
  'fe80::1%eth0',
  '::01.2.3.4',
  '',
])('%j is not an address', (text) => {
  expect([parseIp(text), parseCidr(`${text}/8`)]).toEqual([undefined, undefined]);
});

test('an IPv4 address at the end of an IPv6 address fills its last 32 bits', () => {
  expect(parseIp('::1.2.3.4')).toEqual({ family: 6, value: 0x01020304n });
  expect(parseIp('::ffff:1.2.3.4')).toEqual({ family: 6, value: 0xffff01020304n });
});

test('IPv6 addresses are formatted as in URLs, and read back', () => {
  const group = fc.oneof(fc.constant(0), fc.constantFrom(0x10, 0x100, 0xffff), fc.nat(0xffff));
  const groups = fc.array(group, { minLength: 8, maxLength: 8 });
  const property = fc.property(groups, (numbers) => {
    const long = numbers.map((number) => number.toString(16).padStart(4, '0'));
    const address = { family: 6, value: BigInt(`0x${long.join('')}`) } as const;
    expect(`[${formatIp(address)}]`).toBe(new URL(`http://[${long.join(':')}]`).host);
    expect([parseIp(long.join(':').toUpperCase()), parseIp(formatIp(address))]).toEqual([address, address]);
  });
  fc.assert(property, { seed: 1, numRuns: 1_000 });
});

test('only configuration may spell a range loosely', () => {
  expect(parseCidr('10.0.0.5/8')).toEqual({ address: '10.0.0.5', bits: 8, family: 4 });
  for (const text of ['10.0.0.0/08', '10.0.0.0/8/', 'fe80::%eth0/8'])
    expect([parseCidr(text), parseLooseCidr(text)?.bits]).toEqual([undefined, 8]);
  for (const text of ['10.0.0.0', '10.0.0.0/33', '::/129', '::/0008', '::/+8'])
    expect([parseCidr(text), parseLooseCidr(text)]).toEqual([undefined, undefined]);
});

test('addressAt carries into the next component, and refuses what is not a range', () => {
  expect(addressAt('10.0.0.250/16', 10)).toBe('10.0.1.4');
  expect(() => addressAt('ten/16', 1)).toThrow('"ten/16" is not an IP range');
});
