/**
 * Tests that a load balancer address moves to one other node when the node that answers for it, the holder, is cut off
 * from other members. Needs root, because nodes are network namespaces.
 *
 * TRIMAST_ADDRESS_FAULTS=200 injects 200 faults in sequence and enforces the limits: two nodes may answer at the same
 * time for at most one second, and the address may go unanswered for at most two seconds.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Service } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { LinkWatch, longest } from '../support/link-answers.ts';
import { cutFrom, cutLink, join as joinAgain, macOf, type Place } from '../support/link-cuts.ts';

const longRun = Number(process.env.TRIMAST_ADDRESS_FAULTS ?? 0);
const bar = { bothMs: 1_000, noneMs: 2_000 };
/** A node counts as the only holder once no other node has answered for this long. */
const quietMs = 1_500;

const cluster = new Cluster();
let workers: Place[] = [];
let masters: Place[] = [];
let addresses: string[] = [];
/** The PID of each worker's agent, and each worker's MAC address. */
const agents = new Map<string, number>();
const macs = new Map<string, string>();
let watch: LinkWatch | undefined;

/** The faults, keyed by the members that the holder is cut off from. `asleep` also freezes the holder's agent. */
const faults = {
  masters: (holder: Place) => cutFrom(holder, masters),
  peers: (holder: Place) => cutFrom(holder, others(holder)),
  both: (holder: Place) => cutFrom(holder, [...masters, ...others(holder)]),
  everything: (holder: Place) => cutLink(holder),
  'everything, asleep': (holder: Place) => {
    cutLink(holder);
    process.kill(agents.get(holder.name)!, 'SIGSTOP');
  },
} as const;
type Fault = keyof typeof faults;

beforeAll(async () => {
  await cluster.up('--masters', longRun > 0 ? '3' : '1', '--workers', '3', '--ip-family', 'dual');
  const { network, members } = JSON.parse(readFileSync(join(cluster.dir, 'cluster.json'), 'utf8')) as {
    network: { bridge: string; hostCidr: string };
    members: (Place & { kind: string })[];
  };
  workers = members.filter(({ kind }) => kind === 'agent');
  masters = members.filter(({ kind }) => kind === 'master');
  for (const { name, pid } of (await cluster.status()).members) if (pid !== undefined) agents.set(name, pid);
  for (const worker of workers) macs.set(worker.name, macOf(worker));
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'front' },
    spec: { type: 'LoadBalancer', ipFamilyPolicy: 'RequireDualStack', ports: [{ port: 80 }] },
  };
  await cluster.kubectl('apply -f -', JSON.stringify(service));
  addresses = await waitFor('an address of each family', async () => {
    const { status } = await cluster.json<Service>('get service front');
    const ingress = status?.loadBalancer?.ingress ?? [];
    return ingress.length === 2 && ingress.map(({ ip }) => ip!);
  });
  watch = new LinkWatch(network.bridge, network.hostCidr.replace(/\d+\/\d+$/, '200'), addresses);
  await waitFor('an answer', async () => holderNow() !== undefined);
});

afterAll(async () => {
  watch?.stop();
  await cluster.destroy();
});

function others(holder: Place): Place[] {
  return workers.filter((worker) => worker !== holder);
}

/** Returns the one node that answers for all addresses, or undefined if there is no such single node. */
function holderNow(withinMs = 500): Place | undefined {
  const answering = addresses.map((address) => watch!.answering(address, withinMs));
  const [mac] = answering[0]!;
  return answering.every((macs) => macs.length === 1 && macs[0] === mac)
    ? workers.find(({ name }) => macs.get(name) === mac)
    : undefined;
}

/**
 * Injects the fault, and heals it `cutMs` after another node has taken over. Returns the longest periods in which two
 * nodes answered and in which none did.
 */
async function suffer(fault: Fault, cutMs: number) {
  const holder = await waitFor('one holder', async () => holderNow(quietMs), 60_000);
  const startedMs = Date.now();
  faults[fault](holder);
  try {
    await waitFor(
      `another node to answer, and ${holder.name}, cut off from ${fault}, no more`,
      async () => {
        const now = holderNow();
        return now !== undefined && now !== holder;
      },
      60_000,
    );
    await sleep(cutMs);
  } finally {
    // Resumes the agent, which a fault may have frozen, just before the link returns.
    process.kill(agents.get(holder.name)!, 'SIGCONT');
    joinAgain(holder);
  }
  await sleep(quietMs);
  const after = await waitFor('one holder again', async () => holderNow(quietMs), 60_000);
  expect(after).not.toBe(holder);
  return longest(watch!.since(startedMs));
}

test.runIf(longRun === 0).each(Object.keys(faults) as Fault[])(
  'a node that is cut off releases its load balancer addresses to another node (fault: %s)',
  async (fault) => {
    const { bothMs, noneMs } = await suffer(fault, 500);
    console.log(`cut off from ${fault}: two answers for ${bothMs} ms, none for ${noneMs} ms`);
  },
);

test.runIf(longRun === 0)('a load balancer address stays on its node while all masters are down', async () => {
  const holder = await waitFor('one holder', async () => holderNow());
  await cluster.must('kill', 'master-1');
  const killedMs = Date.now();
  await sleep(5_000);
  expect([...new Set(watch!.since(killedMs).map(({ mac }) => mac))]).toEqual([macs.get(holder.name)]);
});

test.runIf(longRun > 0)(
  `${longRun} faults`,
  async () => {
    const kinds = Object.keys(faults) as Fault[];
    const worst = new Map(kinds.map((kind) => [kind, { bothMs: 0, noneMs: 0, count: 0 }]));
    const beyond: string[] = [];
    for (let i = 0; i < longRun; i++) {
      const fault = kinds[i % kinds.length]!;
      // Some faults last long enough for the nodes' neighbor caches to expire.
      const isLong = i % 40 === 3 || i % 40 === 14;
      const found = await suffer(fault, ((i * 379) % 1_000) + (isLong ? 15_000 : 0));
      const soFar = worst.get(fault)!;
      soFar.count++;
      soFar.bothMs = Math.max(soFar.bothMs, found.bothMs);
      soFar.noneMs = Math.max(soFar.noneMs, found.noneMs);
      const line = `${i + 1} ${fault}: both ${found.bothMs} ms, none ${found.noneMs} ms`;
      console.log(line);
      if (found.bothMs > bar.bothMs || found.noneMs > bar.noneMs) beyond.push(line);
    }
    console.table(Object.fromEntries(worst));
    expect(beyond).toEqual([]);
  },
  longRun * 60_000,
);

test('no agent logged a failure to set load balancer addresses', () => {
  for (const { name } of workers) {
    const log = readFileSync(join(cluster.dir, 'logs', `${name}.log`), 'utf8');
    expect(log.split('\n').filter((line) => line.includes('cannot update the load balancer addresses'))).toEqual([]);
  }
});
