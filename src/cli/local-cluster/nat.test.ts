import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { natTable } from './nat.ts';

const bridgeSetting = '/proc/sys/net/bridge/bridge-nf-call-iptables';
const canRun = process.getuid?.() === 0 && existsSync(bridgeSetting);
const names = ['machine', 'caller', 'server'] as const;
const space = (name: string) => `tt-${process.pid}-${name}`;
const ip = (args: string) => execFileSync('ip', args.split(' '));

afterAll(() => {
  if (canRun) for (const name of names) ip(`netns del ${space(name)}`);
});

test.skipIf(!canRun)("a pod on another host sees the calling host's own address", async () => {
  for (const name of names) {
    ip(`netns add ${space(name)}`);
    ip(`-n ${space(name)} link set lo up`);
  }
  const machine = space('machine');
  ip(`-n ${machine} link add tt0 type bridge`);
  ip(`-n ${machine} addr add 10.9.0.1/24 dev tt0`);
  ip(`-n ${machine} link set tt0 up`);
  for (const [index, name] of ['caller', 'server'].entries()) {
    ip(`-n ${machine} link add ${name} type veth peer name eth0 netns ${space(name)}`);
    ip(`-n ${machine} link set ${name} master tt0 up`);
    ip(`-n ${space(name)} addr add 10.9.0.${index + 2}/24 dev eth0`);
    ip(`-n ${space(name)} link set eth0 up`);
  }
  ip(`-n ${space('caller')} route add 10.244.1.0/24 via 10.9.0.3`);
  ip(`-n ${space('server')} addr add 10.244.1.5/32 dev lo`);
  const inside = (name: string, program: string, ...args: string[]) =>
    ['netns', 'exec', space(name), program, ...args] as const;
  execFileSync('ip', inside('machine', 'sh', '-c', `echo 1 > ${bridgeSetting}`));
  execFileSync('ip', inside('machine', 'nft', '-f', '-'), { input: natTable('tt0', '10.9.0.0/24') });
  const listen = `require('node:net').createServer((socket) => { console.log(socket.remoteAddress); process.exit(); })
    .listen(8080, '10.244.1.5', () => console.log('ready'))`;
  const server = spawn('ip', inside('server', process.execPath, '-e', listen), {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await once(server.stdout, 'data');
  const told = once(server.stdout, 'data');
  const call = "require('node:net').connect(8080, '10.244.1.5').on('connect', () => process.exit())";
  execFileSync('ip', inside('caller', process.execPath, '-e', call), { timeout: 10_000 });
  expect(String(await told).trim()).toBe('10.9.0.2');
});
