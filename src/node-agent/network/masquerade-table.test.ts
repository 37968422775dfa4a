import { expect, test } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import type { Table } from '../../network/nftables/index.ts';
import { masquerade } from '../../network/pods/masquerade.ts';
import { conntrackCommands } from '../../network/services/conntrack.ts';
import { hostPorts } from '../host/network.ts';
import { testContainer, testPod } from '../testing/pods.ts';
import { MasqueradeTable } from './masquerade-table.ts';

const ports = [{ protocol: 'UDP', containerPort: 80, hostPort: 8080 }];
const pod = testPod({ containers: [testContainer('app', { ports })] });
const running = { pod, isObserved: true, isRunning: true, ips: ['10.1.0.2'] };
const unobserved = { pod, isObserved: false, isRunning: false, ips: [] };
const rule = 'meta nfproto ipv4 udp dport 8080 dnat ip to 10.1.0.2:80';

async function start(kernelChains: readonly string[]) {
  const clock = new ManualClock();
  const tables: Table[] = [];
  const nftables = {
    set: async (next: Table) => void tables.push(next),
    list: async () => JSON.stringify({ nftables: kernelChains.map((name) => ({ chain: { name } })) }),
    remove: async () => undefined,
  };
  const table = new MasqueradeTable(nftables, clock);
  await table.start();
  table.set(masquerade(['10.1.0.0/24'], []));
  const see = (...sandboxes: (typeof running)[]) =>
    hostPorts(
      { setHostPorts: (...args) => table.setHostPorts(...args) },
      () => sandboxes,
      () => true,
    ).reconcile();
  return { clock, table, see, rules: () => tables.map(({ chains }) => chains.get('host-ports')?.rules.at(-1)) };
}

test('host port rules follow the running sandboxes, and an unchanged state causes no update', async () => {
  const { see, rules } = await start([]);
  for (const sandboxes of [[running], [running], [], []]) await see(...sandboxes);
  expect(rules()).toEqual([undefined, rule, undefined]);
});

test("the previous agent process's host port rules stay until every pod was observed", async () => {
  const { see, rules } = await start(['host-ports']);
  await see(unobserved);
  expect(rules()).toEqual([]);
  await see(running);
  expect(rules()).toEqual([rule]);
});

test('the table is updated after a while even if the runtime does not respond', async () => {
  const { clock, rules } = await start(['host-ports']);
  clock.advance(15_000);
  expect(rules()).toHaveLength(1);
});

test('only the UDP flows to a host port that were not translated are stale', async () => {
  const { table, see } = await start([]);
  await see(running);
  const flow = (end: string, port: number) =>
    `udp 17 29 src=192.0.2.9 dst=192.0.2.1 sport=5 dport=8080 src=${end} dst=192.0.2.9 sport=${port} dport=5`;
  const listing = [flow('192.0.2.1', 8080), flow('10.1.0.2', 80)].join('\n');
  const commands = conntrackCommands(listing, table.untranslatedFlows(['192.0.2.1']));
  expect(commands.map((args) => args.at(-3))).toEqual(['192.0.2.1']);
});
