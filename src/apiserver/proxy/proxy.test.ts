/** Tests the proxy subresources through a real listener, with pods and Services that listen on 127.0.0.1. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, request, type Server as TlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { systemClock } from '../../lib/clock.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { Auditor } from '../audit/index.ts';
import { parsePolicy } from '../audit/policy.ts';
import { AgentClient } from '../streaming/index.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { type AgentCall, createResourceProxy, type DialPod, podDialer, type ResourceProxy } from './index.ts';

let upstream: Server;
let tlsUpstream: TlsServer;
let h: HttpHarness;
let proxy: ResourceProxy;
let port: number;
let tlsPort: number;
const targetRef = { kind: 'Pod', namespace: 'default', name: 'p' };
const slices = { group: 'discovery.k8s.io', version: 'v1', resource: 'endpointslices' };
const seen: IncomingMessage[] = [];
const audited: string[] = [];
const greedyHeaders = {
  'set-cookie': ['__Host-trimast-0a=forged; Path=/; Secure', 'own=1'],
  'service-worker-allowed': '/',
  'clear-site-data': '"cookies"',
  'content-security-policy': "img-src 'none'",
};

beforeAll(async () => {
  const late: ResourceProxy = {
    handle: (...args) => proxy.handle(...args),
    handleUpgrade: (...args) => proxy.handleUpgrade(...args),
  };
  const policy = parsePolicy('apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]');
  const write = ({ stage, responseStatus }: { stage?: string; responseStatus?: { code: number } }) =>
    audited.push(`${stage} ${responseStatus?.code}`);
  h = await startHttpHarness({
    proxy: late,
    auditor: new Auditor(policy, [{ write, close: async () => {} }], systemClock),
  });
  const agents = new AgentClient(new ReloadingCertificates(h.pki.files('master')));
  const direct = podDialer(agents, () => Promise.reject(new Error('there are no nodes')));
  // The proxy rejects loopback addresses in objects, but the test servers listen on loopback, so every dial is
  // redirected there.
  const dial: DialPod = (address, signal) => direct({ ...address, ip: '127.0.0.1' }, signal);
  const authorizeAgentCall = async ({ user, node, method, path }: AgentCall) => {
    throw new ApiError('Forbidden', `asked about ${user.name} ${node} ${method} ${path}`);
  };
  proxy = createResourceProxy({ client: h.client, agents, dial, random: () => 0, authorizeAgentCall });
  const listener = async (incoming: IncomingMessage, response: ServerResponse) => {
    seen.push(incoming);
    if (incoming.url === '/page') {
      response.setHeader('content-type', 'text/html; charset=utf-8');
      response.end('<a href="/next">é</a>');
    } else if (incoming.url === '/greedy') {
      response.writeHead(200, greedyHeaders).end();
    } else if (incoming.url === '/away') {
      response.writeHead(302, { location: '/there' }).end();
    } else {
      response.writeHead(418, { 'x-own': 'yes' }).end(`${incoming.method} ${incoming.url} ${await text(incoming)}`);
    }
  };
  upstream = createServer(listener);
  upstream.on('upgrade', (incoming, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n');
    socket.write('Set-Cookie: __Host-trimast-0a=forged\r\n\r\n');
    socket.write(`${incoming.url}|`);
    socket.pipe(socket);
  });
  const { certFile, keyFile } = h.pki.files('master');
  tlsUpstream = createTlsServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, listener);
  for (const server of [upstream, tlsUpstream]) await once(server.listen(0, '127.0.0.1'), 'listening');
  port = (upstream.address() as AddressInfo).port;
  tlsPort = (tlsUpstream.address() as AddressInfo).port;
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p', namespace: 'default' } };
  const containers = [{ name: 'c', image: 'i', ports: [{ containerPort: port }] }];
  const made = await h.client.create(resources.pods, { ...pod, spec: { containers } } as never);
  await h.client.update(resources.pods, { ...(made as object), status: { podIP: '10.0.0.1' } } as never, 'status');
  const service = { apiVersion: 'v1', kind: 'Service', metadata: { name: 's', namespace: 'default' } };
  await h.client.create(resources.services, {
    ...service,
    spec: {
      ports: [
        { name: 'web', port: 80 },
        { name: 'tls', port: 443 },
      ],
    },
  } as never);
  await h.client.create(slices, {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: 's-1', namespace: 'default', labels: { 'kubernetes.io/service-name': 's' } },
    addressType: 'IPv4',
    endpoints: [{ addresses: ['10.0.0.9'] }, { addresses: ['10.0.0.1'], targetRef }],
    ports: [
      { name: 'web', port },
      { name: 'tls', port: tlsPort },
    ],
  } as never);
});

afterAll(async () => {
  upstream.close();
  tlsUpstream.close();
  await h.stop();
});

const root = '/api/v1/namespaces/default';

test('forwards the verb, path, query and body to the pod, but not the credentials', async () => {
  const answer = await h.call('PATCH', `${root}/pods/p/proxy/a%20b/?q=1`, {
    body: 'hi',
    headers: { authorization: 'Basic x', 'content-type': 'text/plain' },
  });
  expect(answer.status).toBe(418);
  expect(answer.headers['x-own']).toBe('yes');
  expect(answer.text).toBe('PATCH /a%20b/?q=1 hi');
  expect(seen.at(-1)?.headers.authorization).toBeUndefined();
});

test('a GET of the subresource without a trailing slash is redirected to its root', async () => {
  const answer = await h.call('GET', `${root}/pods/p:${port}/proxy?x=1`);
  expect([answer.status, answer.headers.location]).toEqual([301, `${root}/pods/p:${port}/proxy/?x=1`]);
});

test('links and redirects lead back through the proxy', async () => {
  expect((await h.call('GET', `${root}/pods/p/proxy/page`)).text).toBe(`<a href="${root}/pods/p/proxy/next">é</a>`);
  expect((await h.call('GET', `${root}/pods/p/proxy/away`)).headers.location).toBe(`${root}/pods/p/proxy/there`);
});

const navigation = { 'sec-fetch-site': 'none', 'sec-fetch-dest': 'document' };
const kubectlProxy = { ...navigation, 'x-forwarded-for': '127.0.0.1' };

test('a proxied page is sandboxed and cannot set origin-wide headers', async () => {
  for (const path of ['pods/p', 'services/s:web']) {
    const { headers } = await h.call('GET', `${root}/${path}/proxy/greedy`, { headers: navigation });
    expect(headers['content-security-policy']).toMatch(/^img-src 'none', sandbox /);
    expect(headers['content-security-policy']).not.toContain('allow-same-origin');
    for (const name of ['set-cookie', 'service-worker-allowed', 'clear-site-data'])
      expect(headers[name]).toBeUndefined();
  }
});

test('behind kubectl proxy, a page keeps its origin and its own cookies', async () => {
  const { headers } = await h.call('GET', `${root}/pods/p/proxy/greedy`, { headers: kubectlProxy });
  expect(headers).toMatchObject({ 'content-security-policy': "img-src 'none'", 'set-cookie': ['own=1'] });
  expect(headers['service-worker-allowed']).toBeUndefined();
  const remote = { ...navigation, 'x-forwarded-for': '127.0.0.1, 192.0.2.1' };
  const other = await h.call('GET', `${root}/pods/p/proxy/greedy`, { headers: remote });
  expect(other.headers['content-security-policy']).toContain('sandbox');
});

test('a script of another origin cannot pose as kubectl proxy', async () => {
  const script = {
    ...kubectlProxy,
    'sec-fetch-site': 'cross-site',
    'sec-fetch-mode': 'cors',
    'sec-fetch-dest': 'empty',
  };
  const { headers } = await h.call('GET', `${root}/pods/p/proxy/greedy`, { headers: script });
  expect(headers['content-security-policy']).toContain('sandbox');
  expect(headers['set-cookie']).toBeUndefined();
});

test('a pod does not receive the dashboard session cookie of any cluster', async () => {
  await h.call('GET', `${root}/pods/p/proxy/x`, { headers: { cookie: '__Host-trimast-0a=secret; own=1' } });
  expect(seen.at(-1)?.headers.cookie).toBe('own=1');
});

test('a pod cannot redirect a request from the dashboard', async () => {
  const headers = { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'empty' };
  expect((await h.call('DELETE', `${root}/pods/p/proxy/away`, { headers })).headers.location).toBeUndefined();
});

test('an upgrade and a proxied response are audited when they start', async () => {
  audited.length = 0;
  const headers = { connection: 'Upgrade', upgrade: 'echo' };
  const target = { host: '127.0.0.1', port: h.server.port, path: `${root}/pods/p/proxy/ws`, ...h.tlsOf('admin') };
  const [, socket] = await once(request({ ...target, headers }).end(), 'upgrade');
  expect(audited).toContain('ResponseStarted 101');
  socket.destroy();
  await h.call('GET', `${root}/pods/p/proxy/x`);
  expect(audited).toContain('ResponseStarted 418');
});

test('proxies to a Service by port name, port number and scheme', async () => {
  for (const name of ['s:web', 's:80', 'https:s:tls', 'https:s:443']) {
    expect((await h.call('GET', `${root}/services/${name}/proxy/x`)).text).toBe('GET /x ');
  }
  const missing = await h.call('GET', `${root}/services/s/proxy/x`);
  expect([missing.status, missing.body.message]).toEqual([503, 'no endpoints available for service "s"']);
});

test('an unreachable pod is a 503 that names the dial error', async () => {
  const answer = await h.call('GET', `${root}/pods/p:1/proxy/`);
  expect([answer.status, answer.body.reason]).toEqual([503, 'ServiceUnavailable']);
  expect(answer.body.message).toContain('error trying to reach service: dial tcp 127.0.0.1:1');
});

test('a POST without the create permission on pods/proxy gets a 403', async () => {
  const answer = await h.call('POST', `${root}/pods/p/proxy/x`, { as: 'eve', body: '{}' });
  expect([answer.status, answer.body.message]).toEqual([
    403,
    'pods "p" is forbidden: User "eve" cannot create resource "pods/proxy" in API group "" in the namespace "default"',
  ]);
});

test('upgraded connections pass through', async () => {
  const outgoing = request({
    host: '127.0.0.1',
    port: h.server.port,
    path: `${root}/pods/p/proxy/ws?a=b`,
    headers: { connection: 'Upgrade', upgrade: 'echo' },
    ...h.tlsOf('admin'),
  }).end();
  const [answer, socket] = await once(outgoing, 'upgrade');
  expect(answer.headers.upgrade).toBe('echo');
  expect(answer.headers['set-cookie']).toBeUndefined();
  socket.write('ping');
  let read = '';
  for await (const chunk of socket) {
    read += chunk;
    if (read.includes('ping')) break;
  }
  expect(read).toBe('/ws?a=b|ping');
});

test.each([
  ['no pod', { addresses: ['10.0.0.1'] }],
  ['a pod of another namespace', { addresses: ['10.0.0.1'], targetRef: { ...targetRef, namespace: 'other' } }],
  ['a pod that does not exist', { addresses: ['10.0.0.1'], targetRef: { ...targetRef, name: 'q' } }],
  ["another address than its pod's", { addresses: ['10.0.0.2'], targetRef }],
])('an endpoint with %s is not dialled', async (_, endpoint) => {
  await h.client.patch(slices, { namespace: 'default', name: 's-1' }, 'merge', { endpoints: [endpoint] });
  expect((await h.call('GET', `${root}/services/s:web/proxy/x`)).status).toBe(503);
});

test("refuses a pod or node with a loopback address, and passes a request for a node's agent to authorizeAgentCall", async () => {
  const status = { podIP: '127.0.0.1', podIPs: [{ ip: '127.0.0.1' }] };
  await h.client.patch(resources.pods, { namespace: 'default', name: 'p' }, 'merge', { status }, 'status');
  for (const [name, type, address] of [
    ['n', 'InternalIP', '127.0.0.1'],
    ['named', 'Hostname', 'localhost'],
  ]) {
    const node = { apiVersion: 'v1', kind: 'Node', metadata: { name }, status: { addresses: [{ type, address }] } };
    await h.client.create(resources.nodes, node);
  }
  for (const path of [`${root}/pods/p`, `/api/v1/nodes/n:${port}`, `/api/v1/nodes/named:${port}`])
    expect((await h.call('GET', `${path}/proxy/x`)).body.message).toBe('address not allowed');
  const asked = await h.call('POST', '/api/v1/nodes/n/proxy/restart?a=b');
  expect(asked.body.message).toBe('asked about kubernetes-admin n POST /restart?a=b');
});
