import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Service } from '../../api/generated/types/core-v1.ts';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { NetworkView } from '../../network/view.ts';
import type { Link } from './addresses/link-voice.ts';
import { Announcer, heldAddresses } from './announcer.ts';

it('heldAddresses returns the load balancer addresses assigned to this node', () => {
  const balancer = (name: string, holder: string, more: Partial<Service> = {}): Service => ({
    metadata: { name, annotations: { 'trimast.io/announced-by': holder } },
    spec: { type: 'LoadBalancer' },
    status: { loadBalancer: { ingress: [{ ip: `192.0.2.${name}` }, { hostname: 'x' }] } },
    ...more,
  });
  const services = [
    balancer('2', 'n1'),
    balancer('1', 'n1'),
    balancer('3', 'n2'),
    balancer('4', 'n1', { spec: { type: 'ClusterIP' } }),
    balancer('5', 'n1', { status: { loadBalancer: { ingress: [{ ip: '192.0.2.5', ipMode: 'Proxy' }] } } }),
  ];
  expect(heldAddresses(services, 'n1')).toEqual(['192.0.2.1', '192.0.2.2']);
});

it('adds the assigned addresses even if one fails, removes those that an earlier version left, and reports a link that is down', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-announcer-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'announced.json');
  writeFileSync(file, '["192.0.2.9"]');
  const view = new NetworkView();
  const clock = new ManualClock();
  const link: Link = { name: 'eth0', ifindex: 2, mac: '02:00:00:00:00:01', isUp: true };
  const has = new Set(['192.0.2.9', '10.0.0.1']);
  const down: boolean[] = [];
  const announcer = new Announcer({
    ...{ nodeName: 'n1', view, file, clock, logger: silentLogger, random: () => 0 },
    ask: async () => undefined,
    askMasters: () => undefined,
    onEvent: () => undefined,
    onLinkDown: (isDown) => down.push(isDown),
    openSocket: () => ({ send: () => undefined, receive: () => [], close: () => undefined }),
    host: {
      present: async () => ({ lent: new Map(), kept: new Map([...has].map((address) => [address, link])) }),
      async linkTo(address) {
        if (has.has(address)) throw new Error('the address is already assigned to this host');
        return link;
      },
      refresh: async () => link,
      hold: async (links) => void [...links.keys()].map((address) => has.add(address)),
      release: async (links) => void [...links.keys()].map((address) => has.delete(address)),
    },
  });
  onTestFinished(() => announcer.stop());
  const give = async (revision: number, ...addresses: string[]) => {
    const object = {
      metadata: { name: 's', resourceVersion: String(revision), annotations: { 'trimast.io/announced-by': 'n1' } },
      spec: { type: 'LoadBalancer' },
      status: { loadBalancer: { ingress: addresses.map((ip) => ({ ip })) } },
    };
    view.apply([{ resource: 'services', key: 's', object }], BigInt(revision));
    await expect.poll(() => [...has].sort()).toEqual([...new Set(['10.0.0.1', ...addresses])].sort());
  };
  // The first address is the node's own, and must stay unchanged.
  await give(1, '10.0.0.1', '192.0.2.1');
  await give(2, '192.0.2.2');
  Object.assign(link, { isUp: false });
  announcer.check();
  await expect.poll(() => down).toEqual([true]);
  await give(3);
  await expect.poll(() => down).toEqual([true, false]);
});
