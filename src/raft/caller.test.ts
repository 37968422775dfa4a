import { expect, test } from 'vitest';
import { type Caller, judgeCaller } from './caller.ts';

const known = (configurationIndex: number, disk?: string) => ({
  configurationIndex,
  peers: [{ id: 2, name: 'm2', address: 'here:1', ...(disk !== undefined && { disk }) }],
});
const caller = (configurationIndex: number, more: Partial<Caller> = {}): Caller => ({
  id: 2,
  name: 'm2',
  address: 'here:1',
  disk: 'a',
  configurationIndex,
  ...more,
});

test("a caller must match the member's ID, address and disk", () => {
  expect(judgeCaller(known(5, 'a'), caller(5))).toBe('heard');
  expect(judgeCaller(known(5), caller(1))).toBe('heard');
  expect(judgeCaller(known(5, 'b'), caller(1))).toBe('replaced');
  expect(judgeCaller(known(5, 'b'), caller(1, { disk: '' }))).toBe('heard');
  expect(judgeCaller(known(5, 'a'), caller(5, { address: 'there:1' }))).toBe('elsewhere');
});

test('judgeCaller accepts a member that reports a host name, if it connects from its configured IP address and reports its configured port', () => {
  const at = (address: string) => ({ configurationIndex: 5, peers: [{ id: 2, name: 'm2', address, disk: 'a' }] });
  const named = { address: 'm2.example:1', displaced: true };
  expect(judgeCaller(at('10.0.0.2:1'), caller(5, { ...named, from: '10.0.0.2' }))).toBe('heard');
  expect(judgeCaller(at('[fd00::2]:1'), caller(5, { ...named, from: 'fd00::2' }))).toBe('heard');
  // The connection comes from another host, or the member is configured with another port on the same host.
  expect(judgeCaller(at('10.0.0.2:1'), caller(5, { ...named, from: '10.0.0.3' }))).toBe('elsewhere');
  expect(judgeCaller(at('10.0.0.2:2'), caller(5, { ...named, from: '10.0.0.2' }))).toBe('elsewhere');
  expect(judgeCaller(at('10.0.0.2:1'), caller(5, named))).toBe('elsewhere');
});

test("judgeCaller accepts a caller with a newer configuration, unless the caller's address differs from that configuration too", () => {
  expect(judgeCaller(known(5, 'b'), caller(9))).toBe('heard');
  expect(judgeCaller(known(5, 'a'), caller(9, { address: 'there:1' }))).toBe('heard');
  expect(judgeCaller(known(5, 'a'), caller(9, { address: 'there:1', displaced: true }))).toBe('elsewhere');
});

test('judgeCaller accepts a joining caller with another disk only until the local configuration has advanced', () => {
  expect(judgeCaller(known(5, 'b'), caller(0))).toBe('heard');
  expect(judgeCaller(known(8, 'b'), caller(0), 5)).toBe('replaced');
  expect(judgeCaller(known(8, 'a'), caller(0), 5)).toBe('heard');
});

test('judgeCaller reports an unknown caller as removed only if the caller has a configuration, and it is older than the local one', () => {
  expect(judgeCaller(known(5), caller(4, { id: 7 }))).toBe('removed');
  for (const index of [0, 5, 6]) expect(judgeCaller(known(5), caller(index, { id: 7 }))).toBe('heard');
});
