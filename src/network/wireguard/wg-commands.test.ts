import { expect, test } from 'vitest';
import { deviceCommands, parseDump } from './wg-commands.ts';

const peer = (publicKey: string) => ({
  publicKey,
  endpoint: '192.0.2.2:51884',
  allowedIps: ['10.1.2.0/24', '192.0.2.2/32'],
});
const present = parseDump(
  'SECRET\tOWN\t51884\toff\nA\t(none)\t192.0.2.2:51884\t192.0.2.2/32,10.1.2.0/24\t1700000000\t92\t180\toff\n',
);
const commands = (publicKey: string, ...peers: string[]) =>
  deviceCommands(present, { publicKey, keyFile: '/key', peers: peers.map(peer) }).map((words) => words.join(' '));

test('an up-to-date device needs no commands, and parsing discards its private key', () => {
  expect(commands('OWN', 'A')).toEqual([]);
  expect(JSON.stringify(present)).not.toContain('SECRET');
});

test("a peer's new key replaces the old one and starts a handshake", () => {
  expect(commands('OWN', 'B')).toEqual([
    'peer A remove',
    'peer B endpoint 192.0.2.2:51884 allowed-ips 10.1.2.0/24,192.0.2.2/32',
    'peer B persistent-keepalive 25',
    'peer B persistent-keepalive off',
  ]);
});

test("a change of this node's key starts a handshake with every peer", () => {
  expect(commands('NEW', 'A').slice(0, 2)).toEqual(['private-key /key', 'peer A persistent-keepalive 25']);
});

test('5,000 peers are added in commands of bounded size', () => {
  const names = Array.from({ length: 5_000 }, (_, index) => `P${index}`);
  const all = commands('OWN', 'A', ...names);
  expect(all.join(' ').match(/ endpoint /g)).toHaveLength(5_000);
  expect(Math.max(...all.map(({ length }) => length))).toBeLessThan(32_000);
});
