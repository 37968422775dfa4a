/**
 * Tests proxying, identity headers, discovery and availability against an in-process HTTPS server that acts as an
 * aggregated API server.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { createServer, type Server } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { APIService } from '../../api/generated/types/apiregistration-v1.ts';
import { createKindRegistry } from '../../api/registry.ts';
import { resources } from '../../api/types.ts';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { frontProxyCertificate } from '../../pki/identities.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { MetricsClient } from '../metrics-api/metrics-client.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { Aggregator } from './aggregator.ts';
import { judge, startAvailability } from './availability.ts';
import { localApiServices } from './local-services.ts';
import { apiServices, type RemoteService, RemoteServices } from './remote-services.ts';

const group = 'wardle.example.com';
const discovered = {
  kind: 'APIResourceList',
  groupVersion: `${group}/v1alpha1`,
  resources: [
    {
      name: 'flunders',
      singularName: 'flunder',
      namespaced: true,
      kind: 'Flunder',
      verbs: ['get', 'list'],
      shortNames: ['fl'],
    },
    { name: 'flunders/status', singularName: '', namespaced: true, kind: 'Flunder', verbs: ['get'] },
  ],
};
let upstream: Server;
let h: HttpHarness;
let aggregator: Aggregator;
let seen: IncomingMessage | undefined;
const ending = new AbortController();

beforeAll(async () => {
  let use: Aggregator | undefined;
  const late = new Proxy({} as Aggregator, {
    get: (_, name) => Reflect.get(use!, name, use).bind?.(use) ?? Reflect.get(use!, name),
  });
  h = await startHttpHarness({ aggregator: late });
  const front = new PkiDirectory(join(h.pki.path, 'front-proxy'));
  await front.initAuthority('front');
  await front.ensure('front-proxy', frontProxyCertificate);
  await h.pki.ensure('wardle', {
    commonName: 'w',
    organizations: [],
    dnsNames: ['api.default.svc'],
    usages: ['server'],
  });
  const { certFile, keyFile, caFile } = h.pki.files('wardle');
  const tls = { cert: readFileSync(certFile), key: readFileSync(keyFile), ca: readFileSync(front.caFile) };
  upstream = createServer({ ...tls, requestCert: true, rejectUnauthorized: true }, (request, response) => {
    seen = request;
    response.setHeader('content-type', 'application/json');
    if (request.url === `/apis/${group}/v1alpha1`) response.end(JSON.stringify(discovered));
    else if (request.url === '/large') {
      // A write before the end makes the response chunked, without a Content-Length.
      response.write(Buffer.alloc(32 * 1024 * 1024));
      response.end(' ');
    } else if (request.url === '/openapi/v3') {
      response.end(JSON.stringify({ paths: { [`apis/${group}/v1alpha1`]: { serverRelativeURL: '/openapi/v3/x' } } }));
    } else if (request.url === '/openapi/v2') {
      const paths = { [`/apis/${group}/v1alpha1/flunders`]: {}, '/version': {} };
      response.end(JSON.stringify({ paths, definitions: { Flunder: {}, 'io.k8s.api.core.v1.Pod': {} } }));
    } else
      response
        .writeHead(201)
        .end(JSON.stringify({ path: request.url, cn: (request.socket as TLSSocket).getPeerCertificate().subject.CN }));
  });
  await once(upstream.listen(0, '127.0.0.1'), 'listening');
  const connectService = async () => {
    const socket = connect((upstream.address() as AddressInfo).port, '127.0.0.1');
    await once(socket, 'connect');
    return socket;
  };
  aggregator = new Aggregator({
    services: new RemoteServices(h.store),
    connectService,
    frontCertificates: new ReloadingCertificates(front.files('front-proxy')),
  });
  use = aggregator;
  await h.client.create(resources.services, {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'api', namespace: 'default' },
    spec: { ports: [{ port: 443 }] },
  } as never);
  await h.client.create(apiServices, {
    apiVersion: 'apiregistration.k8s.io/v1',
    kind: 'APIService',
    metadata: { name: `v1alpha1.${group}` },
    spec: {
      group,
      version: 'v1alpha1',
      groupPriorityMinimum: 2000,
      versionPriority: 200,
      caBundle: readFileSync(caFile).toString('base64'),
      service: { name: 'api', namespace: 'default' },
    },
  } as APIService);
});

afterAll(async () => {
  ending.abort();
  upstream.close();
  await h.stop();
});

const path = `/apis/${group}/v1alpha1/namespaces/default/flunders`;

test('responds with 503 until the APIService is available, then proxies requests', async () => {
  expect((await h.call('GET', path)).body).toMatchObject({ code: 503, message: 'service unavailable' });
  startAvailability({ client: h.client, term: 1, signal: ending.signal }, aggregator, systemClock, silentLogger);
  let condition: object | undefined;
  for (let attempt = 0; attempt < 200 && !condition; attempt++) {
    condition = (await h.client.get<APIService>(apiServices, { name: `v1alpha1.${group}` })).status?.conditions?.[0];
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  expect(condition).toMatchObject({
    type: 'Available',
    status: 'True',
    reason: 'Passed',
    message: 'all checks passed',
  });
  const answer = await h.call('POST', `${path}?dryRun=All`, { body: {} });
  expect([answer.status, answer.body]).toEqual([201, { path: `${path}?dryRun=All`, cn: 'trimast-front-proxy' }]);
});

test("a master's controllers read from the aggregated server under their own identity", async () => {
  const usage = { pods: async () => [] };
  const reader = new MetricsClient({ usage, aggregator, user: { name: 'reader', groups: ['loops'] } });
  expect(await reader.get(group, 'queue')).toMatchObject({ path: `/apis/${group}/v1alpha1/queue` });
  expect(seen?.headers).toMatchObject({ 'x-remote-user': 'reader', 'x-remote-group': 'loops' });
});

test('refuses a chunked document that exceeds the size limit', async () => {
  const object = await h.client.get<APIService>(apiServices, { name: `v1alpha1.${group}` });
  const remote = { name: 'api', namespace: 'default', port: 443, object } as RemoteService;
  const length = aggregator.fetch(remote, '/large', ending.signal).then(({ body }) => body.length);
  await expect(length).rejects.toThrow('larger than 33554432 bytes');
});

test('sends the user in identity headers, and clients cannot forge them', async () => {
  const inBytes = Buffer.from('OU=Bücher,DC=张').toString('latin1');
  const headers = {
    'x-remote-user': 'root',
    'impersonate-user': 'jane',
    'impersonate-group': inBytes,
    'impersonate-extra-x%2fy': 'z',
  };
  await h.client.create({ group: 'rbac.authorization.k8s.io', version: 'v1', resource: 'clusterrolebindings' }, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name: 'jane' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: 'jane' }],
  } as never);
  expect((await h.call('GET', path, { headers })).status).toBe(201);
  expect(seen?.headers).toMatchObject({
    'x-remote-user': 'jane',
    'x-remote-group': `${inBytes}, system:authenticated`,
    'x-remote-extra-x%2fy': 'z',
  });
  expect(seen?.headers['impersonate-user']).toBeUndefined();
  expect((await h.call('GET', path, { as: 'eve' })).body).toMatchObject({
    code: 403,
    message: `flunders.${group} is forbidden: User "eve" cannot list resource "flunders" in API group "${group}" in the namespace "default"`,
  });
});

test('discovery and the OpenAPI index include the aggregated API', async () => {
  const plain = await h.call('GET', '/apis');
  expect(plain.body.groups.at(-1)).toEqual({
    name: group,
    versions: [{ groupVersion: `${group}/v1alpha1`, version: 'v1alpha1' }],
    preferredVersion: { groupVersion: `${group}/v1alpha1`, version: 'v1alpha1' },
  });
  expect((await h.call('GET', `/apis/${group}`)).body.versions).toHaveLength(1);
  expect((await h.call('GET', `/apis/${group}/v1alpha1`)).body.resources).toHaveLength(2);
  const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  const aggregated = await h.call('GET', '/apis', { headers: { accept } });
  const [item] = aggregated.text.match(/\{"metadata":\{"name":"wardle.+\}(?=\]\})/) ?? [];
  expect(JSON.parse(item!)).toMatchObject({
    versions: [
      {
        version: 'v1alpha1',
        freshness: 'Current',
        resources: [
          {
            resource: 'flunders',
            scope: 'Namespaced',
            responseKind: { group, version: 'v1alpha1', kind: 'Flunder' },
            subresources: [{ subresource: 'status' }],
          },
        ],
      },
    ],
  });
  const index = await h.call('GET', '/openapi/v3');
  expect(index.body.paths[`apis/${group}/v1alpha1`]).toEqual({ serverRelativeURL: '/openapi/v3/x' });
  const { paths, definitions } = (await h.call('GET', '/openapi/v2')).body;
  expect(paths).toHaveProperty([`/apis/${group}/v1alpha1/flunders`]);
  expect(paths).not.toHaveProperty(['/version']);
  expect(definitions).toHaveProperty('Flunder');
  expect(definitions['io.k8s.api.core.v1.Pod']).toHaveProperty('properties');
});

test('the availability check reports why a service is unavailable', async () => {
  const remote = aggregator.services.find(group, 'v1alpha1')!;
  const of = (change: object) => judge(h.client, aggregator, { ...remote, ...change });
  expect(await of({ name: 'gone' })).toMatchObject({
    reason: 'ServiceNotFound',
    message: 'service/gone in "default" is not present',
  });
  expect(await of({ port: 1 })).toMatchObject({ reason: 'ServicePortError' });
  expect(
    await of({ object: { ...remote.object, spec: { ...remote.object.spec, caBundle: undefined } } }),
  ).toMatchObject({
    status: 'False',
    reason: 'FailedDiscoveryCheck',
  });
});

test('an installed metrics server replaces the built-in metrics API, and appears once in discovery', async () => {
  const group = 'metrics.k8s.io';
  const found = async () => {
    const { groups } = (await h.call('GET', '/apis')).body as { groups: { name: string; versions: object[] }[] };
    return groups.find(({ name }) => name === group)?.versions;
  };
  const version = [{ groupVersion: `${group}/v1beta1`, version: 'v1beta1' }];
  const own = [{ groupVersion: `${group}/v1`, version: 'v1' }, ...version];
  expect(await found()).toEqual(own);
  const name = `v1beta1.${group}`;
  const service = { name: 'metrics-server', namespace: 'kube-system' };
  const spec = { group, version: 'v1beta1', groupPriorityMinimum: 100, versionPriority: 100, service };
  await h.client.create(apiServices, {
    apiVersion: 'apiregistration.k8s.io/v1',
    kind: 'APIService',
    metadata: { name },
    spec,
  } as APIService);
  expect(await found()).toEqual(version);
  // The Service has no endpoints, so the request fails. The built-in metrics API must not respond instead.
  expect((await h.call('GET', `/apis/${group}/v1beta1/nodes`)).status).toBe(503);
  await h.client.delete(apiServices, { name });
  expect(await found()).toEqual(own);
});

test("localApiServices uses kube-apiserver's priorities for built-in and custom API groups", () => {
  const made = localApiServices([...createKindRegistry().definitions, { group: 'a.example', version: 'v1' }]);
  const found = Object.fromEntries(made.map(({ metadata, spec }) => [metadata?.name, spec?.groupPriorityMinimum]));
  expect(found).toMatchObject({ 'v1.': 18_000, 'v2.autoscaling': 17_500, 'v1.a.example': 1_000 });
  expect(Object.keys(found)).not.toContain('v1.apiregistration.k8s.io');
});
