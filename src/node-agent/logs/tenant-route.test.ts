/**
 * The routing decisions are tested without connecting. The connection tests reach only receivers that this file starts
 * on a loopback address.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, BlockList, createServer, type LookupFunction } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hostsAnnotation } from '../../api/image-registry/hosts.ts';
import type { TypedObject } from '../../api/types.ts';
import { type Destination, OutgoingClient, type Route } from '../../lib/outgoing/index.ts';
import { ownHost } from '../../lib/testing/own-host.ts';
import { addressesOfNodes } from '../../log-agent/index.ts';
import { createOutput, type OutputConfig } from '../../log-agent/outputs/index.ts';
import { sampleRecords } from '../../log-agent/testing/sample-records.ts';
import { NetworkView } from '../../network/view.ts';
import { tenantRoute } from './tenant-route.ts';

type Entry = readonly [resource: string, key: string, object: object, labels?: object];

const pod = (key: string, ip: string, labels = {}): Entry => ['pods', key, { status: { podIPs: [{ ip }] } }, labels];
const policy = (key: string, spec: object): Entry => ['networkpolicies', key, { spec }];
const node = (address: string): Entry => [
  'nodes',
  address,
  { spec: { podCIDRs: ['10.1.0.0/24'] }, status: { addresses: [{ address }] } },
];
const slice = (key: string, addresses: string[], port: number, protocol = 'TCP'): Entry => [
  'endpointslices',
  key,
  { addressType: 'IPv4', ports: [{ port, protocol }], endpoints: addresses.map((one) => ({ addresses: [one] })) },
  { 'kubernetes.io/service-name': key.split('/')[1] },
];
const service = (key: string, clusterIP: string, addresses: string[], port = 3100): Entry[] => [
  ['services', key, { spec: { clusterIP, ports: [{ port: 80 }] } }],
  slice(key, addresses, port),
];
const denyIngress = policy('b/deny', { policyTypes: ['Ingress'] });

function viewOf(entries: readonly Entry[]): NetworkView {
  const view = new NetworkView();
  const told = entries.map(([resource, key, object, labels]) => {
    const [name, namespace] = key.split('/').reverse();
    return { resource, key, object: { metadata: { name, namespace, labels }, ...object } as TypedObject };
  });
  view.apply(told, 1n);
  return view;
}

function routeIn(
  view: NetworkView,
  names: Record<string, string[]> = {},
  forbidden = addressesOfNodes(),
): (to: Destination) => Promise<Route> {
  const lookup: LookupFunction = (name, _, callback) =>
    callback(
      names[name] ? null : new Error('no such name'),
      names[name]?.map((address) => ({ address, family: 4 })) ?? [],
    );
  return tenantRoute({ namespace: 'a', view, lookup, forbidden });
}

describe('routing decisions', () => {
  const api = {
    metadata: { annotations: { [hostsAnnotation]: '203.0.113.9:6443' } },
    endpoints: [{ addresses: ['203.0.113.2'] }],
  };
  const cluster: Entry[] = [
    ...[node('203.0.113.1'), node('2001:db8::1'), pod('a/web', '10.1.0.2', { app: 'web' }), pod('b/loki', '10.1.0.3')],
    ['endpointslices', 'default/kubernetes', api],
    ['namespaces', 'a', {}, { team: 'a' }],
    ...service('b/loki', '10.96.0.1', ['10.1.0.3']),
    ...service('a/to-node', '10.96.0.2', ['203.0.113.1']),
    ...service('a/to-service', '10.96.0.3', ['10.96.0.2'], 80),
    ...service('a/mixed', '10.96.0.4', ['203.0.113.1', '10.1.0.3']),
  ];
  const names = { 'node.example': ['203.0.113.1'], 'both.example': ['203.0.113.1', '203.0.113.77'] };
  const denyEgress = policy('a/deny', { policyTypes: ['Egress'] });
  const admit = (from: object, port = 3100) => policy('b/admit', { ingress: [{ from: [from], ports: [{ port }] }] });
  const teamA = { namespaceSelector: { matchLabels: { team: 'a' } } };
  const [machines, policies] = ['nodes or masters', 'NetworkPolicies'];

  test.each<[string, Entry[], string]>([
    ['203.0.113.77', [], '203.0.113.77:80'],
    ['203.0.113.1', [], machines],
    ['::ffff:203.0.113.1', [], machines],
    ['2001:DB8:0::1', [], machines],
    ['node.example', [], machines],
    ['both.example', [], '203.0.113.77:80'],
    ['203.0.113.2', [], machines],
    ['203.0.113.9', [], machines],
    [ownHost, [], 'a loopback, link-local'],
    ['10.1.0.1', [], 'no known pod has that address'],
    ['10.96.0.1', [], '10.1.0.3:3100'],
    ['10.96.0.2', [], machines],
    ['10.96.0.3', [], 'no usable endpoint for that port'],
    ['10.96.0.4', [], '10.1.0.3:3100'],
    ['10.1.0.3', [denyIngress], policies],
    ['10.96.0.1', [denyIngress], policies],
    ['10.96.0.1', [admit(teamA)], '10.1.0.3:3100'],
    ['10.96.0.1', [admit(teamA, 80)], policies],
    ['10.96.0.1', [admit({ ...teamA, podSelector: { matchLabels: { app: 'web' } } })], '10.1.0.3:3100'],
    ['10.96.0.1', [admit({ ...teamA, podSelector: { matchLabels: { app: 'db' } } })], policies],
    ['10.96.0.1', [admit({ ipBlock: { cidr: '203.0.113.0/24' } })], policies],
    ['10.96.0.1', [admit(teamA), denyEgress], policies],
    ['203.0.113.77', [denyEgress], policies],
    ['10.1.0.2', [], '10.1.0.2:80'],
    ['10.1.0.2', [policy('a/deny', { policyTypes: ['Ingress'] })], policies],
  ])('case %#: allows or refuses the destination %s', async (host, more, expected) => {
    const outcome = await routeIn(
      viewOf([...cluster, ...more]),
      names,
    )({ host, port: 80, protocol: 'tcp' }).then(
      ({ addresses, port }) => `${addresses.join()}:${port}`,
      (error: Error) => error.message,
    );
    if (/^\d/.test(expected)) expect(outcome).toBe(expected);
    else expect(outcome).toContain(expected);
  });

  test('refuse a destination until the NetworkPolicies have been received', async () => {
    await expect(routeIn(new NetworkView())({ host: '203.0.113.77', port: 80, protocol: 'tcp' })).rejects.toThrow(
      'yet',
    );
  });
});

describe('connections', () => {
  const { signal } = new AbortController();
  const noneForbidden = new BlockList();

  /** Starts a receiver that counts connections or datagrams. */
  async function startReceiver(isUdp: boolean): Promise<{ port: number; contacts: number }> {
    const receiver = { port: 0, contacts: 0 };
    const count = () => receiver.contacts++;
    const server = isUdp
      ? createSocket('udp4', count).bind(0, ownHost)
      : createServer((socket) => socket.destroy())
          .on('connection', count)
          .listen(0, ownHost);
    await once(server, 'listening');
    onTestFinished(() => void server.close());
    receiver.port = (server.address() as AddressInfo).port;
    return receiver;
  }

  test.each([
    ...['forward', 'loki', 'elasticsearch', 's3', 'syslog'].map((type) => ({ type })),
    ...['grpc', 'http'].map((protocol) => ({ type: 'otlp', protocol })),
    { type: 'syslog', transport: 'udp' },
  ])("the output %j reaches a Service's endpoint only if the tenant rules allow it", async (own) => {
    const isUdp = 'transport' in own;
    const protocol = isUdp ? 'UDP' : 'TCP';
    const [front, endpoint] = [await startReceiver(isUdp), await startReceiver(isUdp)];
    const spec = { clusterIP: '10.96.0.1', externalIPs: [ownHost], ports: [{ port: front.port, protocol }] };
    const server = `${ownHost}:${front.port}`;
    const urls = { url: `http://${server}`, endpoint: `http://${server}`, server, servers: [server] };
    const config = { ...own, ...urls, bucket: 'logs', accessKeyId: 'a', secretAccessKey: 'b' } as OutputConfig;
    const send = async (...entries: Entry[]) => {
      const view = viewOf([
        ['services', 'b/r', { spec }],
        slice('b/r', [ownHost], endpoint.port, protocol),
        ...entries,
      ]);
      const output = createOutput(config, { node: 'n', reach: { route: routeIn(view, {}, noneForbidden) } });
      const problem = await output.send(sampleRecords(1), 'b', signal).catch((error: Error) => error.message);
      await output.close();
      return problem;
    };
    expect(await send(node(ownHost))).toContain('may not send to nodes or masters');
    expect(await send(pod('b/r', ownHost), denyIngress)).toContain('NetworkPolicies');
    expect(endpoint.contacts).toBe(0);
    await send(pod('b/r', ownHost));
    await expect.poll(() => endpoint.contacts, { timeout: 30_000 }).toBeGreaterThan(0);
    expect(front.contacts).toBe(0);
  });

  test('does not send to a node through a proxy, but allows names that only the proxy can resolve', async () => {
    const asked: unknown[] = [];
    const proxy = createHttpServer(({ url }, response) => response.end(String(asked.push(url))));
    await once(proxy.listen(0, ownHost), 'listening');
    const env = { HTTP_PROXY: `http://${ownHost}:${(proxy.address() as AddressInfo).port}` };
    const route = routeIn(viewOf([node(ownHost)]), { 'node.test': [ownHost] }, noneForbidden);
    const client = new OutgoingClient({ env, route });
    onTestFinished(() => void [client.close(), proxy.close()]);
    await expect(client.send({ method: 'GET', url: new URL('http://node.test/') })).rejects.toThrow('nodes or masters');
    (await client.send({ method: 'GET', url: new URL('http://outside.test/') })).resume();
    expect(asked).toEqual(['http://outside.test/']);
  });
});
