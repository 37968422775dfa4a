/**
 * Tests that nodes announce off-link load balancer addresses to a BIRD router, which spreads connections over the
 * nodes. Needs root and `bird`.
 */
import { execFileSync, spawn } from 'node:child_process';
import { accessSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Service } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { WrittenMaster } from '../support/written-master.ts';

const bird = '/usr/sbin/bird';
const isThere = (() => {
  try {
    accessSync(bird);
    return true;
  } catch {
    return false;
  }
})();

const cluster = new Cluster();
let router = '';
/** The router's addresses. */
const own = { ipv4: '', ipv6: '' };
let daemon: ReturnType<typeof spawn> | undefined;

/** The configuration from docs/use/services.md, extended to IPv6. */
const birdConfig = (address: string, nodes: string) => `
router id ${address};
protocol device {}
protocol kernel kernel4 { ipv4 { export all; }; merge paths on; }
protocol kernel kernel6 { ipv6 { export all; }; merge paths on; }
protocol bgp nodes {
  local ${address} as 64513;
  neighbor range ${nodes} as 64512;
  dynamic name "node";
  ipv4 { import all; export none; };
  ipv6 { import all; export none; };
}
`;

const workload = (name: string, policy: string, replicas: number, more = '') => `
apiVersion: apps/v1
kind: Deployment
metadata: { name: ${name} }
spec:
  replicas: ${replicas}
  selector: { matchLabels: { app: ${name} } }
  template:
    metadata: { labels: { app: ${name} } }
    spec:
      terminationGracePeriodSeconds: 0
      ${more}
      containers:
      - name: main
        image: trimast.local/busybox
        command: [sh, -c, 'mkdir /w && hostname > /w/index.html && exec httpd -f -p 8080 -h /w']
        readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
---
apiVersion: v1
kind: Service
metadata: { name: ${name} }
spec:
  type: LoadBalancer
  ipFamilyPolicy: RequireDualStack
  externalTrafficPolicy: ${policy}
  selector: { app: ${name} }
  ports: [{ port: 80, targetPort: 8080 }]
---
`;

const inRouter = (...command: string[]) => execFileSync('ip', ['netns', 'exec', router, ...command]).toString();

let sourcePort = 20_000;

/**
 * Sends an HTTP request from the router with a fixed source address and port. Otherwise the kernel may route a
 * retransmission differently from the first packets.
 */
function get(host: string): string {
  const localAddress = host.includes(':') ? own.ipv6 : own.ipv4;
  const options = JSON.stringify({ host, localAddress, localPort: sourcePort++ });
  const script = 'http.get(JSON.parse(process.argv[1]), (answer) => answer.pipe(process.stdout))';
  return inRouter(process.execPath, '-e', script, options);
}

/** Returns the router's next hops for an address. */
function waysTo(address: string): string[] {
  const family = address.includes(':') ? '-6' : '-4';
  const text = inRouter('ip', family, 'route', 'show', address);
  return [...text.matchAll(/via (\S+)/g)].map(([, via]) => via!).sort();
}

async function addressesOf(name: string): Promise<string[]> {
  return waitFor(`addresses of ${name}`, async () => {
    const ingress = (await cluster.json<Service>(`get service ${name}`)).status?.loadBalancer?.ingress ?? [];
    return ingress.length === 2 && ingress.map(({ ip }) => ip!);
  });
}

beforeAll(async () => {
  if (!isThere) return;
  await cluster.up('--masters', '1', '--workers', '2', '--ip-family', 'dual', '--node-grace-seconds', '300');
  const { network } = JSON.parse(readFileSync(join(cluster.dir, 'cluster.json'), 'utf8')) as {
    network: { bridge: string; hostCidr: string; ipv6: { hostCidr: string } };
  };
  own.ipv4 = network.hostCidr.replace(/\d+\/\d+$/, '199');
  own.ipv6 = network.ipv6.hostCidr.replace(/\/\d+$/, 'c7');
  router = `${network.bridge}-router`;
  const ip = (line: string) => execFileSync('ip', line.split(' '));
  ip(`netns add ${router}`);
  ip(`link add ${network.bridge}router type veth peer name eth0 netns ${router}`);
  ip(`link set ${network.bridge}router master ${network.bridge} up`);
  ip(`-n ${router} link set lo up`);
  ip(`-n ${router} link set eth0 up`);
  ip(`-n ${router} address add ${own.ipv4}/24 dev eth0`);
  ip(`-n ${router} address add ${own.ipv6}/64 dev eth0 nodad`);
  inRouter('sh', '-c', 'echo 1 > /proc/sys/net/ipv6/fib_multipath_hash_policy');
  const config = join(cluster.dir, 'bird.conf');
  writeFileSync(config, birdConfig(own.ipv4, network.hostCidr));
  const files = ['-c', config, '-s', join(cluster.dir, 'bird.ctl')];
  daemon = spawn('ip', ['netns', 'exec', router, bird, '-f', ...files], { stdio: 'inherit' });

  const master = await WrittenMaster.of(cluster, 'master-1');
  const before = master.config.network as object;
  await cluster.must('kill', 'master-1');
  const bgp = { asn: 64_512, peers: [{ address: own.ipv4, asn: 64_513 }] };
  const loadBalancerPools = ['198.51.100.0/28', '2001:db8:1::/124'];
  await master.start({ network: { ...before, loadBalancerPools, bgp } });
  const onOne = 'nodeName: worker-1';
  await cluster.kubectl('apply -f -', workload('front', 'Cluster', 2) + workload('near', 'Local', 1, onOne));
});

afterAll(async () => {
  if (!isThere) return;
  daemon?.kill();
  // The router may not exist if the setup failed. The cluster is destroyed in any case.
  if (router) execFileSync('ip', ['netns', 'delete', router]);
  await cluster.destroy();
});

test.runIf(isThere)(
  'the router has a route to every node for externalTrafficPolicy Cluster, and only to nodes with endpoints for Local',
  async () => {
    for (const [name, count] of [
      ['front', 2],
      ['near', 1],
    ] as const) {
      const addresses = await addressesOf(name);
      for (const address of addresses)
        await waitFor(`${count} ways to ${address}`, async () => waysTo(address).length === count, 60_000);
      for (const address of addresses) expect(get(address)).toContain(name);
    }
  },
);

test.runIf(isThere)(
  'cordoning a node withdraws its routes for externalTrafficPolicy Cluster, and the exclusion label also those for Local',
  async () => {
    const [[front], [near]] = [await addressesOf('front'), await addressesOf('near')];
    const expectWays = (...counts: number[]) =>
      waitFor(`${counts} ways`, async () => [front!, near!].every((to, index) => waysTo(to).length === counts[index]));
    const label = 'node.kubernetes.io/exclude-from-external-load-balancers';
    await cluster.kubectl('cordon worker-1');
    await expectWays(1, 1);
    await cluster.kubectl('uncordon worker-1');
    await expectWays(2, 1);
    await cluster.kubectl(`label node worker-1 ${label}=true`);
    await expectWays(1, 0);
    await cluster.kubectl(`label node worker-1 ${label}-`);
    await expectWays(2, 1);
  },
);

test.runIf(isThere)('routes survive an agent restart, and are withdrawn with the last endpoint', async () => {
  const [address] = await addressesOf('near');
  await cluster.must('kill', 'worker-1');
  expect(waysTo(address!)).toHaveLength(1);
  await cluster.must('start', 'worker-1');
  expect(waysTo(address!)).toHaveLength(1);
  await cluster.kubectl('scale deployment near --replicas=0');
  await waitFor('the route to go', async () => waysTo(address!).length === 0);
  expect(waysTo((await addressesOf('front'))[0]!)).toHaveLength(2);
});
