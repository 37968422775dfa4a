import { once } from 'node:events';
import { connect as connectHttp2, constants, type SecureClientSessionOptions } from 'node:http2';
import { request } from 'node:https';
import { connect as connectTcp } from 'node:net';
import { createInterface } from 'node:readline';
import { createGunzip, gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { resources } from '../../api/types.ts';
import { mastersHeader } from '../../lib/cluster-protocol/masters-header.ts';
import { loadBalancerCertificate } from '../../pki/identities.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { configMap, pod } from '../testing/test-api.ts';

let http: HttpHarness;
beforeAll(async () => {
  http = await startHttpHarness({ debugStatus: () => ({ appliedIndex: 1 }), readiness: { raft: () => 'no leader' } });
});
afterAll(() => http.stop());

test('/readyz sends the list of masters only to load balancers', async () => {
  const masters = { index: 3, masters: [{ name: 'm1', address: '10.0.0.1:6443' }] };
  const harness = await startHttpHarness({ masters: () => masters });
  await harness.pki.ensure('lb', loadBalancerCertificate('lb'));
  const told = async (as: string) => (await harness.call('GET', '/readyz', { as })).headers[mastersHeader];
  expect(await told('lb')).toBe('3 m1=10.0.0.1:6443');
  expect(await told('eve')).toBeUndefined();
  expect(await told('none')).toBeUndefined();
  await harness.stop();
});

const configMaps = '/api/v1/namespaces/default/configmaps';
const tableAccept = 'application/json;as=Table;v=v1;g=meta.k8s.io,application/json';

let counter = 0;
/** Returns a unique name, because the tests share the server. */
function fresh(): string {
  return `t${++counter}`;
}

async function created(name: string, data: Record<string, string> = {}, labels?: Record<string, string>) {
  const answer = await http.call('POST', configMaps, { body: configMap(name, data, labels) });
  expect(answer.status).toBe(201);
  return answer.body;
}

test('creates, gets, updates, patches and deletes an object', async () => {
  const name = fresh();
  const object = await created(name, { a: '1' });
  expect((await http.call('GET', `${configMaps}/${name}`)).body).toEqual(object);
  const updated = await http.call('PUT', `${configMaps}/${name}`, { body: { ...object, data: { a: '2' } } });
  expect(updated.body.data).toEqual({ a: '2' });
  const headers = { 'content-type': 'application/merge-patch+json' };
  const patched = await http.call('PATCH', `${configMaps}/${name}`, { headers, body: { data: { b: '3' } } });
  expect(patched.body.data).toEqual({ a: '2', b: '3' });
  const deleted = await http.call('DELETE', `${configMaps}/${name}`, { body: { propagationPolicy: 'Background' } });
  expect(deleted.body).toMatchObject({ kind: 'Status', status: 'Success', details: { name, kind: 'configmaps' } });
  expect((await http.call('GET', `${configMaps}/${name}`)).body).toMatchObject({ code: 404, reason: 'NotFound' });
});

test('applies JSON and strategic merge patches, rejects an invalid apply with 422 and a CBOR patch with 415', async () => {
  const name = fresh();
  await created(name, { a: '1' });
  const patch = (type: string, body: unknown) =>
    http.call('PATCH', `${configMaps}/${name}`, { headers: { 'content-type': type }, body });
  const json = await patch('application/json-patch+json', [{ op: 'replace', path: '/data/a', value: '2' }]);
  expect(json.body.data).toEqual({ a: '2' });
  const strategic = await patch('application/strategic-merge-patch+json', { metadata: { labels: { x: 'y' } } });
  expect(strategic.body.metadata.labels).toEqual({ x: 'y' });
  expect((await patch('application/apply-patch+yaml', {})).status).toBe(422);
  expect((await patch('application/apply-patch+cbor', {})).status).toBe(415);
});

test('apply creates with 201, reports conflicts, supports force and records the field manager', async () => {
  const name = fresh();
  const apply = (query: string, data: object) =>
    http.call('PATCH', `${configMaps}/${name}?${query}`, {
      headers: { 'content-type': 'application/apply-patch+yaml' },
      body: { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data },
    });
  expect((await apply('fieldManager=one', { a: '1' })).status).toBe(201);
  expect((await apply('fieldManager=one', { a: '2' })).status).toBe(200);
  expect((await apply('fieldManager=two', { a: '3' })).body).toMatchObject({
    code: 409,
    reason: 'Conflict',
    details: { causes: [{ reason: 'FieldManagerConflict', message: 'conflict with "one"', field: '.data.a' }] },
  });
  expect((await apply('fieldManager=two&force=true', { a: '3' })).body.data).toEqual({ a: '3' });
  const headers = { 'content-type': 'application/merge-patch+json', 'user-agent': 'probe/1.0 (linux)' };
  const patched = await http.call('PATCH', `${configMaps}/${name}`, { headers, body: { data: { b: '1' } } });
  expect(patched.body.metadata.managedFields).toMatchObject([
    { manager: 'two', operation: 'Apply', fieldsV1: { 'f:data': { 'f:a': {} } } },
    { manager: 'probe', operation: 'Update', fieldsV1: { 'f:data': { 'f:b': {} } } },
  ]);
});

test('a client without a certificate is anonymous and may not list pods, and an unknown token or a certificate from another CA gets a 401', async () => {
  expect((await http.call('GET', '/api/v1/pods', { as: 'none' })).body).toMatchObject({
    code: 403,
    message:
      'pods is forbidden: User "system:anonymous" cannot list resource "pods" in API group "" at the cluster scope',
  });
  const headers = { authorization: 'Bearer abc' };
  expect((await http.call('GET', '/version', { as: 'none', headers })).body).toMatchObject({
    code: 401,
    reason: 'Unauthorized',
  });
  const other = await startHttpHarness();
  try {
    const outgoing = request({
      ...other.tlsOf('admin'),
      ca: http.tlsOf('admin').ca,
      host: '127.0.0.1',
      port: http.server.port,
      path: '/version',
      agent: false,
    });
    outgoing.end();
    const [incoming] = await once(outgoing, 'response');
    expect(incoming.statusCode).toBe(401);
    incoming.resume();
  } finally {
    await other.stop();
  }
});

test("a forbidden request gets a 403 with Kubernetes' message", async () => {
  expect((await http.call('GET', '/api/v1/namespaces/default/pods', { as: 'eve' })).body).toMatchObject({
    code: 403,
    message: 'pods is forbidden: User "eve" cannot list resource "pods" in API group "" in the namespace "default"',
  });
  expect((await http.call('GET', '/debug/status', { as: 'eve' })).status).toBe(403);
  expect((await http.call('GET', '/debug/doctor', { as: 'eve' })).status).toBe(403);
  expect((await http.call('GET', '/version', { as: 'eve' })).status).toBe(200);
});

test('malformed JSON gets a 400, an oversized body a 413, an unsupported content type a 415 and an invalid object a 422', async () => {
  const post = (body: unknown, headers = {}) => http.call('POST', configMaps, { body, headers });
  expect((await post('{"kind":')).body).toMatchObject({ code: 400, reason: 'BadRequest' });
  const large = await post(configMap('large', { a: 'x'.repeat(5 * 1024 * 1024) }));
  expect(large.body).toMatchObject({ code: 413, reason: 'RequestEntityTooLarge' });
  expect((await post('x', { 'content-type': 'text/plain' })).body).toMatchObject({ code: 415 });
  const invalid = await post(configMap('Not_A_Name'));
  expect(invalid.body).toMatchObject({
    code: 422,
    reason: 'Invalid',
    details: { causes: [{ field: 'metadata.name' }] },
  });
});

test('accepts and returns YAML', async () => {
  const name = fresh();
  const body = `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\ndata:\n  a: b\n`;
  const headers = { 'content-type': 'application/yaml', accept: 'application/yaml' };
  const answer = await http.call('POST', configMaps, { headers, body });
  expect(answer.status).toBe(201);
  expect(answer.text).toContain('a: b');
});

test('fieldValidation: Warn adds a header, Strict rejects, Ignore is silent', async () => {
  const body = { ...configMap(fresh()), nope: 1 };
  const post = (mode: string) => http.call('POST', `${configMaps}?dryRun=All&fieldValidation=${mode}`, { body });
  expect((await post('Warn')).headers.warning).toBe('299 - "unknown field \\"nope\\""');
  expect((await post('Ignore')).headers.warning).toBeUndefined();
  expect((await post('Strict')).body).toMatchObject({ code: 400, message: expect.stringContaining('unknown field') });
});

test('a deprecated kind is served with a warning', async () => {
  const answer = await http.call('GET', '/api/v1/namespaces/default/endpoints');
  expect([answer.status, answer.headers.warning]).toEqual([
    200,
    '299 - "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice"',
  ]);
});

test('a stale resourceVersion is a 409', async () => {
  const name = fresh();
  const object = await created(name);
  await http.call('PUT', `${configMaps}/${name}`, { body: { ...object, data: { a: '1' } } });
  const stale = await http.call('PUT', `${configMaps}/${name}`, { body: { ...object, data: { a: '2' } } });
  expect(stale.body).toMatchObject({ code: 409, reason: 'Conflict' });
});

test('lists support label selectors, limit and continue, and reject an invalid field selector or resourceVersion', async () => {
  for (let i = 0; i < 3; i++) await created(fresh(), {}, { page: 'yes' });
  const first = await http.call('GET', `${configMaps}?labelSelector=page%3Dyes&limit=2`);
  expect(first.body).toMatchObject({ kind: 'ConfigMapList', apiVersion: 'v1' });
  expect(first.body.items).toHaveLength(2);
  const token = encodeURIComponent(first.body.metadata.continue);
  const second = await http.call('GET', `${configMaps}?labelSelector=page%3Dyes&limit=2&continue=${token}`);
  expect(second.body.items).toHaveLength(1);
  expect((await http.call('GET', `${configMaps}?fieldSelector=x%3Dy`)).status).toBe(400);
  expect((await http.call('GET', `${configMaps}?resourceVersion=x`)).status).toBe(400);
});

test('items in a list of a built-in kind omit apiVersion and kind', async () => {
  const { apiVersion: _, kind: __, ...item } = await created(fresh(), { a: 'b' }, { untyped: 'yes' });
  const { body } = await http.call('GET', `${configMaps}?labelSelector=untyped`);
  expect([body.kind, body.items]).toEqual(['ConfigMapList', [item]]);
});

test('items in a list keep apiVersion and kind while typedListItems is on', async () => {
  let isOn = true;
  const typed = await startHttpHarness({ typedListItems: () => isOn });
  onTestFinished(() => typed.stop());
  const { body: item } = await typed.call('POST', configMaps, { body: { metadata: { name: 'typed' } } });
  const items = async () => (await typed.call('GET', `${configMaps}?fieldSelector=metadata.name=typed`)).body.items;
  expect(await items()).toEqual([{ ...item, apiVersion: 'v1', kind: 'ConfigMap' }]);
  isOn = false;
  expect(await items()).toEqual([{ metadata: item.metadata }]);
});

test('serves a list as a table or as metadata only', async () => {
  const name = fresh();
  await created(name);
  const table = await http.call('GET', configMaps, { headers: { accept: tableAccept } });
  expect(table.body).toMatchObject({ kind: 'Table', apiVersion: 'meta.k8s.io/v1' });
  expect(table.body.columnDefinitions[0].name).toBe('Name');
  expect(table.body.rows.find((row: { cells: unknown[] }) => row.cells[0] === name).object.kind).toBe(
    'PartialObjectMetadata',
  );
  const accept = 'application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io';
  const partial = await http.call('GET', configMaps, { headers: { accept } });
  expect(partial.body.kind).toBe('PartialObjectMetadataList');
  expect(partial.body.items[0].data).toBeUndefined();
});

test('compresses large responses for clients that accept gzip', async () => {
  const name = fresh();
  await created(name, { a: 'x'.repeat(300_000) });
  const headers = { 'accept-encoding': 'gzip' };
  const target = { ...http.tlsOf('admin'), host: '127.0.0.1', port: http.server.port, agent: false, headers };
  const outgoing = request({ ...target, path: `${configMaps}/${name}` });
  outgoing.end();
  const [incoming] = await once(outgoing, 'response');
  expect(incoming.headers['content-encoding']).toBe('gzip');
  const chunks: Buffer[] = [];
  for await (const chunk of incoming) chunks.push(chunk);
  expect(JSON.parse(gunzipSync(Buffer.concat(chunks)).toString()).data.a).toHaveLength(300_000);
});

test('a create with dryRun=All stores nothing, and another dryRun value gets a 400', async () => {
  const name = fresh();
  const answer = await http.call('POST', `${configMaps}?dryRun=All`, { body: configMap(name) });
  expect(answer.status).toBe(201);
  expect((await http.call('GET', `${configMaps}/${name}`)).status).toBe(404);
  expect((await http.call('POST', `${configMaps}?dryRun=Some`, { body: configMap(name) })).status).toBe(400);
});

test('a watch from a resourceVersion reports later changes, and deletions with their revision', async () => {
  const name = fresh();
  const object = await created(name);
  const path = `${configMaps}?watch=true&fieldSelector=metadata.name%3D${name}`;
  const events = http.watch(`${path}&resourceVersion=${object.metadata.resourceVersion}`);
  const headers = { 'content-type': 'application/merge-patch+json' };
  await http.call('PATCH', `${configMaps}/${name}`, { headers, body: { data: { a: '1' } } });
  expect((await events.next()).value).toMatchObject({ type: 'MODIFIED', object: { data: { a: '1' } } });
  await http.call('DELETE', `${configMaps}/${name}`);
  const { value } = await events.next();
  expect(value).toMatchObject({ type: 'DELETED', object: { data: { a: '1' } } });
  expect(Number(value.object.metadata.resourceVersion)).toBe(http.store.revision);
  await events.return(undefined);
});

test('a watch without a resourceVersion starts with the existing objects', async () => {
  const name = fresh();
  await created(name);
  const events = http.watch(`${configMaps}?watch=true&fieldSelector=metadata.name%3D${name}`);
  expect((await events.next()).value).toMatchObject({ type: 'ADDED', object: { metadata: { name } } });
  await events.return(undefined);
});

test('streaming lists end their initial events with an annotated bookmark', async () => {
  const name = fresh();
  await created(name, {}, { streamed: name });
  const query = `watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true`;
  const events = http.watch(`${configMaps}?${query}&labelSelector=streamed%3D${name}`);
  expect((await events.next()).value.type).toBe('ADDED');
  const { value } = await events.next();
  expect(value).toMatchObject({
    type: 'BOOKMARK',
    object: { kind: 'ConfigMap', metadata: { annotations: { 'k8s.io/initial-events-end': 'true' } } },
  });
  expect(Number(value.object.metadata.resourceVersion)).toBe(http.store.revision);
  await events.return(undefined);
  expect((await http.call('GET', `${configMaps}?watch=true&sendInitialEvents=true`)).status).toBe(422);
});

test('a watch with a selector reports ADDED and DELETED when an object starts and stops matching', async () => {
  const name = fresh();
  const object = await created(name);
  const rv = object.metadata.resourceVersion;
  const events = http.watch(`${configMaps}?watch=true&labelSelector=on%3D${name}&resourceVersion=${rv}`);
  const label = (value: string | null) =>
    http.call('PATCH', `${configMaps}/${name}`, {
      headers: { 'content-type': 'application/merge-patch+json' },
      body: { metadata: { labels: { on: value } } },
    });
  await label(name);
  expect((await events.next()).value.type).toBe('ADDED');
  const { body } = await label(null);
  const { value } = await events.next();
  expect(value).toMatchObject({ type: 'DELETED', object: { metadata: { labels: { on: name } } } });
  expect(value.object.metadata.resourceVersion).toBe(body.metadata.resourceVersion);
  await events.return(undefined);
});

test('a watch from a compacted revision sends an ERROR event with code 410, and ends', async () => {
  const object = await created(fresh());
  await created(fresh());
  await http.store.compact(http.store.revision);
  await created(fresh());
  const events = http.watch(`${configMaps}?watch=true&resourceVersion=${Number(object.metadata.resourceVersion) - 1}`);
  expect((await events.next()).value).toMatchObject({ type: 'ERROR', object: { code: 410, reason: 'Expired' } });
  expect((await events.next()).done).toBe(true);
});

test('a watch ends after timeoutSeconds', async () => {
  const events = http.watch(`${configMaps}?watch=true&resourceVersion=${http.store.revision}&timeoutSeconds=1`);
  expect((await events.next()).done).toBe(true);
});

test('a watch in table format sends the column definitions only with the first event', async () => {
  const name = fresh();
  const first = await created(name, {}, { tabled: 'yes' });
  const path = `${configMaps}?watch=true&labelSelector=tabled%3Dyes&resourceVersion=0`;
  const events = http.watch(path, { accept: tableAccept });
  expect((await events.next()).value.object).toMatchObject({
    kind: 'Table',
    rows: [{ cells: [name, 0, expect.anything()] }],
  });
  await created(fresh(), {}, { tabled: 'yes' });
  expect((await events.next()).value.object.columnDefinitions).toBeNull();
  expect(first.kind).toBe('ConfigMap');
  await events.return(undefined);
});

const streaming = 'watch=true&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan';

test('a streaming list in table format marks the end of its initial events with an annotated row', async () => {
  const events = http.watch(`${configMaps}?${streaming}&labelSelector=none`, { accept: tableAccept });
  const [row] = (await events.next()).value.object.rows;
  expect(row.object.metadata.annotations).toEqual({ 'k8s.io/initial-events-end': 'true' });
  await events.return(undefined);
});

test('a long streaming list is one gzip stream, in which later events arrive without delay', async () => {
  const own = await startHttpHarness();
  const add = (name: string, bytes: number) =>
    own.client.create(resources.configMaps, configMap(name, { a: 'x'.repeat(bytes) }));
  await Promise.all(Array.from({ length: 201 }, (_, index) => add(`c${index}`, 1_000)));
  const target = { port: own.server.port, host: '127.0.0.1', path: `${configMaps}?${streaming}`, agent: false };
  const asked = request({ ...target, headers: { 'accept-encoding': 'gzip' }, ...own.tlsOf('admin') }).end();
  const [answer] = await once(asked, 'response');
  const unzipped = answer.pipe(createGunzip());
  const ended = once(unzipped, 'end');
  const types: string[] = [];
  let stopped: Promise<void> | undefined;
  for await (const line of createInterface({ input: unzipped })) {
    const { type, object } = JSON.parse(line);
    types.push(type);
    if (object.metadata.annotations) await add('longer-than-a-block', 100_000);
    if (object.metadata.name === 'longer-than-a-block') stopped = own.stop();
  }
  await Promise.all([ended, stopped]);
  expect(types.slice(0, 203)).toEqual([...Array(201).fill('ADDED'), 'BOOKMARK', 'ADDED']);
});

test('/statusz returns text by default, and a Statusz object if the client requests one', async () => {
  expect((await http.call('GET', '/statusz')).text).toContain('Binary version: 1.37');
  const as = (accept: string) => http.call('GET', '/statusz', { headers: { accept } });
  const { body } = await as('application/json;g=config.k8s.io;v=v1beta1;as=Statusz');
  expect(body).toMatchObject({ kind: 'Statusz', emulationVersion: '1.37', uptimeSeconds: expect.any(Number) });
  expect((await as('application/json')).status).toBe(406);
  expect((await http.call('GET', '/statusz', { as: 'eve' })).status).toBe(403);
});

test('an HTTP/1.1 response announces a keep-alive timeout of 90 s', async () => {
  const { headers } = await http.call('GET', '/version', { headers: { connection: 'keep-alive' } });
  expect(headers['keep-alive']).toBe('timeout=90');
});

test('HTTP/2: a client can close its watch stream and then its session', async () => {
  const session = connectHttp2(
    `https://127.0.0.1:${http.server.port}`,
    http.tlsOf('admin') as SecureClientSessionOptions,
  );
  const stream = session.request({ ':path': `${configMaps}?watch=true&resourceVersion=${http.store.revision}` });
  const [headers] = await once(stream, 'response');
  expect(headers[':status']).toBe(200);
  stream.close();
  await once(stream, 'close');
  session.close();
  await once(session, 'close');
});

test('serves plain and aggregated discovery, and responds with 304 to a matching ETag', async () => {
  const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json';
  const aggregated = await http.call('GET', '/apis', { headers: { accept } });
  expect(aggregated.headers['content-type']).toContain('as=APIGroupDiscoveryList');
  expect(aggregated.body.items.map((item: { metadata: { name: string } }) => item.metadata.name)).toContain('apps');
  const again = await http.call('GET', '/apis', { headers: { accept, 'if-none-match': aggregated.headers.etag! } });
  expect(again.status).toBe(304);
  expect((await http.call('GET', '/api')).body.versions).toEqual(['v1']);
  expect((await http.call('GET', '/apis')).body.kind).toBe('APIGroupList');
  expect((await http.call('GET', '/api/v1')).body.resources.length).toBeGreaterThan(10);
  expect((await http.call('GET', '/apis/apps/v1')).body.groupVersion).toBe('apps/v1');
  expect((await http.call('GET', '/apis/nope')).status).toBe(404);
});

test('the OpenAPI v3 index links to the document for apps/v1, which has an ETag', async () => {
  const index = await http.call('GET', '/openapi/v3');
  const url = index.body.paths['apis/apps/v1'].serverRelativeURL;
  const document = await http.call('GET', url);
  expect(document.body.openapi).toMatch(/^3\./);
  expect(document.headers.etag).toBeDefined();
});

test('serves OpenAPI v2 as JSON, and as protobuf for kubectl 1.28 and older', async () => {
  const accept = 'application/com.github.proto-openapi.spec.v2@v1.0+protobuf';
  const answer = await http.call('GET', '/openapi/v2', { headers: { accept } });
  expect(answer.headers['content-type']).toBe('application/com.github.proto-openapi.spec.v2.v1.0+protobuf');
  expect(answer.text).toContain('/apis/apps/v1/namespaces/{namespace}/deployments/{name}');
  expect(answer.text).toContain('fieldValidation');
  const json = (await http.call('GET', '/openapi/v2')).body;
  expect(json).toMatchObject({ swagger: '2.0', definitions: { 'io.k8s.api.core.v1.Pod': { type: 'object' } } });
  const patch = json.paths['/apis/apps/v1/namespaces/{namespace}/deployments/{name}'].patch;
  expect(patch).toMatchObject({
    'x-kubernetes-group-version-kind': { kind: 'Deployment' },
    'x-kubernetes-action': 'patch',
  });
  const references = [...JSON.stringify(json).matchAll(/"\$ref":"#\/definitions\/([^"]+)"/g)].map((match) => match[1]!);
  expect(references.filter((name) => !json.definitions[name])).toEqual([]);
});

test('serves /version and the health checks, including verbose output and single checks by name', async () => {
  expect((await http.call('GET', '/version')).body).toMatchObject({ major: '1', minor: '37' });
  expect((await http.call('GET', '/livez')).text).toBe('ok');
  const ready = await http.call('GET', '/readyz?verbose');
  expect(ready.status).toBe(500);
  expect(ready.text).toContain('[-]raft failed: no leader');
  expect((await http.call('GET', '/readyz?exclude=raft')).text).toBe('ok');
  expect((await http.call('GET', '/readyz/ping')).status).toBe(200);
  expect((await http.call('GET', '/readyz/nope')).status).toBe(404);
  expect((await http.call('GET', '/debug/status')).body).toEqual({ appliedIndex: 1 });
});

test('an unknown path is a 404, and an unsupported method a 405', async () => {
  expect((await http.call('GET', '/api/v1/nopes')).body).toMatchObject({
    code: 404,
    message: 'the server could not find the requested resource',
  });
  const unknown = await http.call('GET', '/apis/none.example.com/v1/nopes');
  expect([unknown.status, unknown.text]).toEqual([404, '404 page not found\n']);
  expect((await http.call('GET', '/nope')).status).toBe(404);
  expect((await http.call('POST', `${configMaps}/x`, { body: {} })).status).toBe(405);
  expect((await http.call('GET', `${configMaps}/x/nope`)).status).toBe(404);
  expect((await http.call('GET', '/api/v1/namespaces/default%2Fconfigmaps/configmaps/x')).status).toBe(400);
});

test('supports self-subject reviews, access reviews and impersonation', async () => {
  const review = (kind: string, group: string, spec?: object) => ({ apiVersion: `${group}/v1`, kind, spec });
  const whoami = await http.call('POST', '/apis/authentication.k8s.io/v1/selfsubjectreviews', {
    body: review('SelfSubjectReview', 'authentication.k8s.io'),
    as: 'node1',
  });
  expect(whoami.body.status.userInfo).toMatchObject({ username: 'system:node:n1' });
  const canI = (headers = {}) =>
    http.call('POST', '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', {
      headers,
      body: review('SelfSubjectAccessReview', 'authorization.k8s.io', {
        resourceAttributes: { verb: 'list', resource: 'pods', namespace: 'default' },
      }),
    });
  expect((await canI()).body.status.allowed).toBe(true);
  expect((await canI({ 'impersonate-user': 'eve' })).body.status.allowed).toBe(false);
  const escalation = { headers: { 'impersonate-user': 'kubernetes-admin' }, as: 'eve' };
  expect((await http.call('GET', '/version', escalation)).status).toBe(403);
});

test('HTTP/2: a client that cancels many requests keeps its connection', async () => {
  const session = connectHttp2(
    `https://127.0.0.1:${http.server.port}`,
    http.tlsOf('admin') as SecureClientSessionOptions,
  );
  await once(session, 'connect');
  const heard = () =>
    new Promise<void>((resolve, reject) => session.ping((error) => (error ? reject(error) : resolve())));
  for (let round = 0; round < 15; round++) {
    for (let count = 0; count < 100; count++) {
      const stream = session.request({ ':path': configMaps });
      stream.on('error', () => undefined);
      stream.close(constants.NGHTTP2_CANCEL);
    }
    await heard();
  }
  await heard();
  session.destroy();
});

test('HTTP/2: serves many concurrent requests on one connection', async () => {
  const session = connectHttp2(
    `https://127.0.0.1:${http.server.port}`,
    http.tlsOf('admin') as SecureClientSessionOptions,
  );
  const statuses = await Promise.all(
    Array.from({ length: 20 }, async () => {
      const stream = session.request({ ':path': configMaps });
      const [headers] = await once(stream, 'response');
      stream.resume();
      await once(stream, 'end');
      return headers[':status'];
    }),
  );
  expect(new Set(statuses)).toEqual(new Set([200]));
  session.close();
});

test('a plaintext request and an incomplete TLS handshake do not affect other clients', async () => {
  const garbage = connectTcp(http.server.port, '127.0.0.1');
  garbage.on('error', () => undefined);
  garbage.write('GET / HTTP/1.1\r\n\r\n');
  await once(garbage, 'close');
  const half = connectTcp(http.server.port, '127.0.0.1');
  await once(half, 'connect');
  half.write(Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00, 0x01]));
  expect((await http.call('GET', '/version')).status).toBe(200);
  half.destroy();
});

test('a client that stalls before or during its handshake is disconnected', async () => {
  const other = await startHttpHarness({ handshakeTimeoutMs: 100 });
  const stalled = [Buffer.alloc(0), Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00, 0x01])].map(async (hello) => {
    const socket = connectTcp(other.server.port, '127.0.0.1');
    socket.on('error', () => undefined);
    socket.resume().write(hello);
    await once(socket, 'close');
  });
  await Promise.all(stalled);
  await other.stop();
});

test('a timeout in the URL must be a duration', async () => {
  const statusOf = async (timeout: string) => (await http.call('GET', `/version?timeout=${timeout}`)).status;
  expect(await Promise.all(['32s', '1m30s', '0', '', 'soon'].map(statusOf))).toEqual([200, 200, 200, 200, 400]);
});

test('a request with an oversized header gets a 400', async () => {
  const refused = http.call('GET', '/version', { headers: { x: 'a'.repeat(100_000) } });
  expect((await refused).status).toBe(400);
});

test('log and exec get a 503 without a streaming proxy, and exec gets a 404 for a missing pod, a 403 without permission and a 400 without an upgrade', async () => {
  const name = fresh();
  await http.call('POST', '/api/v1/namespaces/default/pods', { body: pod(name, 'n1') });
  const pods = `/api/v1/namespaces/default/pods`;
  expect((await http.call('GET', `${pods}/${name}/log`)).status).toBe(503);
  const upgrade = { connection: 'upgrade', upgrade: 'websocket' };
  expect((await http.call('GET', `${pods}/${name}/exec?command=ls`, { headers: upgrade })).status).toBe(503);
  expect((await http.call('GET', `${pods}/gone/exec?command=ls`, { headers: upgrade })).status).toBe(404);
  expect((await http.call('GET', `${pods}/${name}/exec`, { headers: upgrade, as: 'eve' })).status).toBe(403);
  expect((await http.call('GET', `${pods}/${name}/exec`, { headers: upgrade, as: 'none' })).status).toBe(403);
  expect((await http.call('POST', `${pods}/${name}/exec`)).status).toBe(400);
  expect((await http.call('POST', `${pods}/${name}/exec`, { as: 'eve' })).status).toBe(403);
});

test('closing the server ends an open watch, and later requests fail', async () => {
  const other = await startHttpHarness();
  const events = other.watch(`${configMaps}?watch=true&resourceVersion=${other.store.revision}`);
  const next = events.next();
  await other.call('GET', '/version');
  await other.stop();
  expect((await next).done).toBe(true);
  await expect(other.call('GET', '/version')).rejects.toThrow();
});

test('a virtual resource has no table, so a client that accepts only tables gets a 406', async () => {
  const path = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
  const body = { spec: { nonResourceAttributes: { path: '/', verb: 'get' } } };
  const table = 'application/json;as=Table;v=v1;g=meta.k8s.io';
  expect((await http.call('POST', path, { body, headers: { accept: table } })).status).toBe(406);
  expect((await http.call('POST', path, { body, headers: { accept: tableAccept } })).status).toBe(201);
});

test("metrics use kube-apiserver's names, and only served resources get a label", async () => {
  await http.call('GET', '/api/v1/namespaces/default/pods');
  await http.call('GET', '/apis/made.up/v1/things');
  const { status, headers, text } = await http.call('GET', '/metrics');
  expect([status, headers['content-type']]).toEqual([200, 'text/plain; version=0.0.4; charset=utf-8']);
  const of = 'verb="LIST",group="",version="v1",resource="pods",subresource="",scope="namespace",component="apiserver"';
  expect(text).toMatch(new RegExp(`^apiserver_request_total\\{${of},dry_run="",code="200"\\} [1-9]`, 'm'));
  expect(text).toMatch(new RegExp(`^apiserver_request_duration_seconds_count\\{${of},dry_run=""\\} [1-9]`, 'm'));
  expect(text).not.toContain('made.up');
  expect((await http.call('GET', '/metrics', { as: 'eve' })).status).toBe(403);
});

test('health checks can be requested and excluded by name', async () => {
  expect((await http.call('GET', '/livez?verbose')).text).toContain('[+]ping ok\n[+]log ok\n');
  expect((await http.call('GET', '/livez?verbose&exclude=log&exclude=x')).text).toContain(
    '[+]log excluded: ok\nwarn: some health checks cannot be excluded: no matches for "x"\n',
  );
  expect((await http.call('GET', '/livez/ping')).text).toBe('ok');
  expect((await http.call('GET', '/livez/constructor')).status).toBe(404);
});

test('a watch over a WebSocket sends one message per event, and gets a 403 without permission', async () => {
  const path = `${configMaps}?watch=true&resourceVersion=0`;
  const open = (as: string) =>
    new WebSocket(`wss://127.0.0.1:${http.server.port}${path}`, { ...(http.tlsOf(as) as object) });
  const socket = open('admin');
  const names: string[] = [];
  const seen = new Promise<void>((resolve) => {
    socket.on('message', (data) => {
      const { type, object } = JSON.parse(String(data));
      if (object.metadata.name.startsWith('over-')) names.push(`${type} ${object.metadata.name}`);
      if (names.length === 2) resolve();
    });
  });
  await once(socket, 'open');
  await http.call('POST', configMaps, { body: { metadata: { name: 'over-a' } } });
  await http.call('POST', configMaps, { body: { metadata: { name: 'over-b' } } });
  await seen;
  expect(names).toEqual(['ADDED over-a', 'ADDED over-b']);
  socket.terminate();
  const [, refusal] = await once(
    open('eve').on('error', () => undefined),
    'unexpected-response',
  );
  expect(refusal.statusCode).toBe(403);
});

test('serves a long list as full objects with or without compression, as a table and as metadata only', async () => {
  const place = '/registry/core/configmaps/long/';
  const names = Array.from({ length: 300 }, (_, index) => `o${String(index).padStart(3, '0')}`);
  const object = (name: string, index: number) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    // One object is larger than a chunk, and one has no metadata except its resource version.
    metadata: index === 1 ? {} : { name, namespace: 'long', labels: { größe: '€'.repeat(index) } },
    data: { text: 'ü"\\'.repeat(index === 150 ? 100_000 : index) },
  });
  const objects = names.map(object);
  const success = names.map(
    (name, index) =>
      ({ type: 'put', key: `${place}${name}`, value: Buffer.from(JSON.stringify(objects[index])) }) as const,
  );
  const { revision } = await http.store.transact({ compare: [], success });
  const resourceVersion = String(revision);
  const shown = objects.map((one) => ({ ...one, metadata: { resourceVersion, ...one.metadata } }));
  const path = '/api/v1/namespaces/long/configmaps';
  const plain = await http.call('GET', path);
  expect(plain.body.metadata.resourceVersion).toBe(resourceVersion);
  expect(plain.body.items).toEqual(shown.map(({ apiVersion: _, kind: __, ...item }) => item));
  const table = await http.call('GET', path, { headers: { accept: tableAccept } });
  expect(table.body.rows.map(({ object }: { object: object }) => object)).toEqual(
    shown.map(({ metadata }) => ({ kind: 'PartialObjectMetadata', apiVersion: 'meta.k8s.io/v1', metadata })),
  );
  expect(table.body.rows[7].cells[0]).toBe('o007');
  const accept = 'application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io';
  const partial = await http.call('GET', path, { headers: { accept } });
  expect(partial.body.items.map(({ metadata }: { metadata: object }) => metadata)).toEqual(
    shown.map(({ metadata }) => metadata),
  );
});
