import { expect, test } from 'vitest';
import { masterMember } from '../../server/join/machine-ports.ts';
import { configuredAddresses, moveAgent, moveKubeconfig, moveMaster } from './plan.ts';

const master = (host: string, listen = '::') => ({
  memberId: 1,
  listen,
  members: [masterMember(1, 'm1', host), masterMember(2, 'm2', '10.0.0.11')],
});
const move = { from: ['10.0.0.1'], to: '10.0.0.9' };

test.each([
  ['10.0.0.1', '10.0.0.9'],
  ['fd00::1', 'fd00::9'],
])('moveMaster changes the addresses of its own master from %s to %s, and no others', (from, to) => {
  expect(moveMaster(master(from), { from: [from], to })).toEqual(master(to));
  expect(moveMaster(master(from, from), { from: [from], to })).toEqual(master(to, to));
});

test('keeps host names unchanged', () => {
  expect(configuredAddresses(master('m1.example'), { address: '10.0.0.1', masters: [] })).toEqual(move.from);
  expect(moveMaster(master('m1.example'), move)).toEqual(master('m1.example'));
});

test('moveAgent updates the address of the master on the same host, and adds further masters', () => {
  const agent = { address: '10.0.0.1', masters: ['10.0.0.1:6444', '10.0.0.11:6444'] };
  expect(moveAgent(agent, move, ['m3:6444'])).toEqual({
    address: '10.0.0.9',
    masters: ['m3:6444', '10.0.0.9:6444', '10.0.0.11:6444'],
  });
});

test('moveKubeconfig leaves other servers alone', () => {
  const text = (host: string) => `server: https://${host}:6443\nserver: https://10.0.0.100:6443\n`;
  expect(moveKubeconfig(text('10.0.0.1'), move)).toBe(text('10.0.0.9'));
});
