/** Tests calls from a stock gRPC library, using the published `.proto` files. */
import { readFileSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { toJson } from '@bufbuild/protobuf';
import { type FileDescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { createKindRegistry } from '../../api/registry.ts';
import { resources } from '../../api/types.ts';
import { Health } from '../../gen/grpc/health/v1/health_pb.ts';
import { ServerReflection } from '../../gen/grpc/reflection/v1/reflection_pb.ts';
import { systemClock } from '../../lib/clock.ts';
import { methodDefinition } from '../../lib/grpc/service.ts';
import { SpdySession } from '../../lib/spdy/index.ts';
import { Auditor } from '../audit/index.ts';
import { parsePolicy } from '../audit/policy.ts';
import type { StreamingProxy } from '../streaming-types.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { pod } from '../testing/test-api.ts';
import { contractFiles } from './contract.ts';
import { descriptorOf } from './descriptors.ts';
import { published, TypedClient } from './testing/typed-client.ts';

// biome-ignore lint/suspicious/noExplicitAny: tests look into answers freely
type Any = any;

const audited: Any[] = [];
let http: HttpHarness;
let client: TypedClient;
beforeAll(async () => {
  const policy = parsePolicy(
    '{apiVersion: audit.k8s.io/v1, kind: Policy, omitStages: [RequestReceived], rules: [{level: RequestResponse}]}',
  );
  const sink = { write: (event: Any) => audited.push(event), close: async () => undefined };
  http = await startHttpHarness({ streaming: shouting, auditor: new Auditor(policy, [sink as never], systemClock) });
  client = new TypedClient(http, 'admin');
});
afterAll(async () => {
  client.close();
  await http.stop();
});

/** A fake exec that echoes its input in upper case, and exits with code 3 at the end of the input. */
const shouting: StreamingProxy = {
  handleLog: async () => undefined,
  handleLogUpgrade: async () => undefined,
  async handleUpgrade(_context, pod, subresource, request, socket, head) {
    if (subresource === 'portforward') return answeringPort(socket);
    const server = new WebSocketServer({ noServer: true, handleProtocols: () => 'v5.channel.k8s.io' });
    const channel = await new Promise<WebSocket>((resolve) => server.handleUpgrade(request, socket, head, resolve));
    const say = (to: number, text: string) => channel.send(Buffer.concat([Buffer.from([to]), Buffer.from(text)]));
    say(2, `${pod.metadata?.name} runs ${new URL(request.url!, 'http://x').searchParams.getAll('command').join(' ')}`);
    channel.on('message', (raw: Buffer) => {
      if (raw[0] === 0) say(1, raw.subarray(1).toString().toUpperCase());
      if (raw[0] !== 255) return;
      const causes = [{ reason: 'ExitCode', message: '3' }];
      say(3, JSON.stringify({ status: 'Failure', reason: 'NonZeroExitCode', details: { causes } }));
      channel.close();
    });
    await new Promise((resolve) => channel.once('close', resolve));
  },
};

/** A fake port that echoes its complete input in upper case. Port 81 has no listener. */
async function answeringPort(socket: Duplex): Promise<void> {
  socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n');
  const session = new SpdySession(socket, {
    role: 'server',
    async onStream(stream) {
      const { streamtype, port } = stream.headers;
      if (port === '81') stream.end(streamtype === 'error' ? 'connection refused' : undefined);
      else if (streamtype === 'error') stream.end();
      else stream.end((await text(stream.iterator({ destroyOnReturn: false }))).toUpperCase());
    },
  });
  await session.closed;
}

const call = (service: string, name: string, request: object, headers?: Record<string, string>, as = client) =>
  as.call(service, name, request, headers);
const stream = (service: string, name: string, request: object) => client.stream(service, name, request);

const containers = [{ name: 'main', image: 'busybox' }];
const deployment = (name: string, replicas?: number) => ({
  metadata: { name, namespace: 'default' },
  spec: {
    replicas,
    selector: { matchLabels: { app: name } },
    template: { metadata: { labels: { app: name } }, spec: { containers } },
  },
});
const apps = 'apps.v1.AppsService';

test('an object is created, read, changed, scaled and deleted', async () => {
  const key = { namespace: 'default', name: 'web' };
  const made = await call(apps, 'CreateDeployment', deployment('web', 2));
  expect(made).toMatchObject({ metadata: { name: 'web', generation: '1' }, spec: { replicas: 2 } });
  // Zero replicas must not be treated as an absent field.
  const none = await call(apps, 'UpdateDeployment', deployment('web', 0));
  expect(none.spec.replicas).toBe(0);
  const patch = JSON.stringify({ spec: { replicas: 3 } });
  expect((await call(apps, 'PatchDeployment', { ...key, type: 2, patch })).spec.replicas).toBe(3);
  const scaled = await call(apps, 'UpdateDeploymentScale', { metadata: key, spec: { replicas: 4 } });
  expect(scaled.spec.replicas).toBe(4);
  expect((await call(apps, 'GetDeployment', key)).spec.replicas).toBe(4);
  expect(await call(apps, 'DeleteDeployment', key)).toEqual({});
  await expect(call(apps, 'GetDeployment', key)).rejects.toMatchObject({
    code: grpc.status.NOT_FOUND,
    details: 'deployments.apps "web" not found',
  });
});

test('apply owns the fields that it sets and conflicts with another manager, and a dry run changes nothing', async () => {
  const dryRun = { 'field-manager': 'tests', 'dry-run': 'true' };
  await call(apps, 'ApplyDeployment', deployment('applied', 1), dryRun);
  await expect(call(apps, 'GetDeployment', { namespace: 'default', name: 'applied' })).rejects.toThrow('not found');
  const made = await call(apps, 'ApplyDeployment', deployment('applied', 1), { 'field-manager': 'tests' });
  expect(made.metadata.managedFields).toMatchObject([{ manager: 'tests', operation: 'Apply' }]);
  const other = call(apps, 'ApplyDeployment', deployment('applied', 2), { 'field-manager': 'others' });
  await expect(other).rejects.toMatchObject({ code: grpc.status.ABORTED });
});

test.each(['True', 'All', '1', 'ture', ''])(
  'the header dry-run: "%s" either runs a dry run or is rejected, and never writes',
  async (value) => {
    const key = { namespace: 'default', name: `dry-${value.toLowerCase()}-run` };
    const dry = async (method: string, request: object) => {
      const result = call(apps, method, request, { 'dry-run': value });
      if (['True', 'All', '1'].includes(value)) await result;
      else await expect(result).rejects.toMatchObject({ code: grpc.status.INVALID_ARGUMENT });
    };
    await dry('CreateDeployment', deployment(key.name, 1));
    await call(apps, 'CreateDeployment', deployment(key.name, 1));
    await dry('DeleteDeployment', key);
    expect((await call(apps, 'GetDeployment', key)).metadata.name).toBe(key.name);
  },
);

test("a list returns its items in pages, and a watch continues from the list's resourceVersion", async () => {
  for (const name of ['a', 'b', 'c'])
    await call('core.v1.CoreService', 'CreateConfigMap', {
      metadata: { name, namespace: 'default', labels: { of: 'list' } },
    });
  const pages: Any[] = [];
  for await (const page of stream('core.v1.CoreService', 'ListConfigMaps', { labelSelector: 'of=list', pageSize: 2 }))
    pages.push(page);
  expect(pages.map(({ items }) => items.map((item: Any) => item.metadata.name))).toEqual([['a', 'b'], ['c']]);
  const { resourceVersion } = pages[0].metadata;
  const watch = stream('core.v1.CoreService', 'WatchConfigMaps', { labelSelector: 'of=list', resourceVersion });
  const key = { namespace: 'default', name: 'a' };
  await call('core.v1.CoreService', 'PatchConfigMap', { ...key, type: 2, patch: '{"data":{"size":"groß"}}' });
  await call('core.v1.CoreService', 'DeleteConfigMap', key);
  const seen: Any[] = [];
  for await (const change of watch) if (seen.push(change) === 2) break;
  expect(seen).toMatchObject([
    { type: 2, object: { data: { size: 'groß' } } },
    { type: 3, object: { metadata: { name: 'a' } } },
  ]);
});

test('a watch without a revision starts with the existing objects', async () => {
  await call('core.v1.CoreService', 'CreateConfigMap', {
    metadata: { name: 'there', namespace: 'default', labels: { of: 'watch' } },
  });
  const seen: Any[] = [];
  for await (const change of stream('core.v1.CoreService', 'WatchConfigMaps', { labelSelector: 'of=watch' }))
    if (seen.push(change) === 2) break;
  expect(seen).toMatchObject([{ type: 1, object: { metadata: { name: 'there' } } }, { type: 4 }]);
  const expired = stream('core.v1.CoreService', 'WatchConfigMaps', { resourceVersion: 'yesterday' });
  await expect(expired.toArray()).rejects.toMatchObject({ code: grpc.status.INVALID_ARGUMENT });
});

test("enforces the caller's permissions, and reports invalid fields", async () => {
  const eve = new TypedClient(http, 'eve');
  const forbidden = call(apps, 'CreateDeployment', deployment('hers'), {}, eve);
  await expect(forbidden).rejects.toMatchObject({ code: grpc.status.PERMISSION_DENIED });
  eve.close();
  const invalid = await call(apps, 'CreateDeployment', deployment('Größe', -1)).catch((error) => error);
  expect(invalid.code).toBe(grpc.status.INVALID_ARGUMENT);
  const status = JSON.parse(String(invalid.metadata.get('kubernetes-status-bin')[0]));
  expect(status.details.causes.map(({ field }: Any) => field)).toEqual(
    expect.arrayContaining(['metadata.name', 'spec.replicas']),
  );
  await expect(call(apps, 'GetDeployment', {})).rejects.toMatchObject({ code: grpc.status.INVALID_ARGUMENT });
});

test('exec carries input, output and the exit code, and requires permission', async () => {
  await http.client.create(resources.pods, pod('shell', 'n1'));
  const run = (as: TypedClient, name: string) => {
    const running = as.both('core.v1.CoreService', 'ExecInPod');
    const value = { namespace: 'default', name, command: ['say', 'größer'], stdin: true };
    running.write({ input: { case: 'start', value } });
    running.write({ input: { case: 'stdin', value: Buffer.from('hello ') } });
    running.write({ input: { case: 'stdin', value: Buffer.from('there') } });
    running.end();
    return running.toArray() as Promise<Any[]>;
  };
  const output = await run(client, 'shell');
  const told = (name: string) =>
    output.filter(({ output: { case: is } }) => is === name).map(({ output: { value } }) => value);
  expect(Buffer.concat(told('stderr')).toString()).toBe('shell runs say größer');
  expect(Buffer.concat(told('stdout')).toString()).toBe('HELLO THERE');
  expect(told('exitCode')).toEqual([3]);
  await expect(run(client, 'other')).rejects.toMatchObject({ code: grpc.status.NOT_FOUND });
  const eve = new TypedClient(http, 'eve');
  await expect(run(eve, 'shell')).rejects.toMatchObject({ code: grpc.status.PERMISSION_DENIED });
  eve.close();
});

test('reading the log of a missing pod fails with NOT_FOUND, and without permission with PERMISSION_DENIED', async () => {
  const read = (as: TypedClient) =>
    as.stream('core.v1.CoreService', 'ReadPodLog', { namespace: 'default', name: 'absent' }).toArray();
  await expect(read(client)).rejects.toMatchObject({ code: grpc.status.NOT_FOUND });
  const eve = new TypedClient(http, 'eve');
  await expect(read(eve)).rejects.toMatchObject({ code: grpc.status.PERMISSION_DENIED });
  eve.close();
});

test('a call is audited like the equivalent REST request', async () => {
  const path = '/api/v1/namespaces/default/configmaps';
  const object = (name: string) => ({ metadata: { name, namespace: 'default' } });
  const wrong = { metadata: { name: 'Größe', namespace: 'default' } };
  const eve = new TypedClient(http, 'eve');
  const core = 'core.v1.CoreService';
  audited.length = 0;
  await http.call('POST', path, { body: object('noted') });
  await http.call('GET', `${path}/noted`);
  await http.call('PUT', `${path}/noted`, { body: object('noted') });
  await http.call('POST', path, { body: wrong });
  await http.call('GET', `${path}/noted`, { as: 'eve' });
  await http.call('DELETE', `${path}/noted`);
  // The audit event is written after the client has received the response.
  await expect.poll(() => audited.length).toBe(6);
  const rest = audited.splice(0);
  const key = { namespace: 'default', name: 'noted' };
  await call(core, 'CreateConfigMap', object('noted'));
  await call(core, 'GetConfigMap', key);
  await call(core, 'UpdateConfigMap', object('noted'));
  await call(core, 'CreateConfigMap', wrong).catch(() => undefined);
  await call(core, 'GetConfigMap', key, {}, eve).catch(() => undefined);
  await call(core, 'DeleteConfigMap', key);
  eve.close();
  await expect.poll(() => audited.length).toBe(6);
  const told = ({ verb, requestURI, user, objectRef, responseStatus, requestObject, responseObject }: Any) => ({
    ...{ verb, requestURI, user, code: responseStatus.code, reason: responseStatus.reason },
    ...{ about: objectRef.name, sent: requestObject?.metadata?.name, answered: responseObject?.kind },
  });
  expect(audited.map(told)).toEqual(rest.map(told));
});

test('port forwarding streams bytes and propagates the end of the stream in both directions', async () => {
  await http.client.create(resources.pods, pod('serving', 'n1'));
  const connect = (port: number, as = client) => {
    const connection = as.both('core.v1.CoreService', 'ForwardPortOfPod');
    connection.write({ input: { case: 'start', value: { namespace: 'default', name: 'serving', port } } });
    return connection;
  };
  const connection = connect(80);
  for (const piece of ['größer ', 'than ', 'x'.repeat(200_000)])
    connection.write({ input: { case: 'data', value: Buffer.from(piece) } });
  connection.end();
  const answers = (await connection.toArray()) as { data: Uint8Array }[];
  expect(Buffer.concat(answers.map(({ data }) => data)).toString()).toBe(`GRÖSSER THAN ${'X'.repeat(200_000)}`);
  await expect(connect(81).toArray()).rejects.toMatchObject({
    code: grpc.status.UNAVAILABLE,
    details: 'connection refused',
  });
  await expect(connect(0).toArray()).rejects.toMatchObject({ code: grpc.status.INVALID_ARGUMENT });
  const eve = new TypedClient(http, 'eve');
  await expect(connect(80, eve).toArray()).rejects.toMatchObject({ code: grpc.status.PERMISSION_DENIED });
  eve.close();
});

test('the reflection descriptors match the published .proto files', async () => {
  const files = published.file.filter(({ name }) => name.startsWith('trimast/api'));
  const told = contractFiles(createKindRegistry({ mutatingAdmissionPolicies: true }).definitions).map(descriptorOf);
  const plain = (file: FileDescriptorProto) =>
    toJson(FileDescriptorProtoSchema, { ...file, sourceCodeInfo: undefined });
  const byName = (files: FileDescriptorProto[]) => new Map(files.map((file) => [file.name, plain(file)]));
  expect(byName(told)).toEqual(byName(files));
});

test('refuses reflection to anonymous callers but serves it to an administrator, and serves health checks anonymously', async () => {
  const { path, requestSerialize, responseDeserialize } = methodDefinition(
    ServerReflection.method.serverReflectionInfo,
  );
  const ask = async (as: grpc.Client, ...questions: object[]): Promise<Any[]> => {
    const asking = as.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    for (const messageRequest of questions) asking.write({ messageRequest });
    asking.end();
    return asking.toArray();
  };
  const symbol = 'trimast.api.apps.v1.AppsService.CreateDeployment';
  const [services, files] = await ask(
    client,
    { case: 'listServices', value: '' },
    { case: 'fileContainingSymbol', value: symbol },
  );
  const names = services.messageResponse.value.service.map(({ name }: Any) => name);
  expect(names).toEqual(expect.arrayContaining(['trimast.api.core.v1.CoreService', 'grpc.health.v1.Health']));
  expect(files.messageResponse.value.fileDescriptorProto.length).toBeGreaterThan(3);
  const nobody = new grpc.Client(
    `127.0.0.1:${http.server.port}`,
    grpc.credentials.createSsl(readFileSync(http.pki.files('admin').caFile)),
    { 'grpc.ssl_target_name_override': 'localhost' },
  );
  await expect(ask(nobody, { case: 'listServices', value: '' })).rejects.toMatchObject({
    code: grpc.status.PERMISSION_DENIED,
  });

  const check = methodDefinition(Health.method.check);
  const health = (service: string) =>
    new Promise((resolve, reject) =>
      nobody.makeUnaryRequest(
        check.path,
        check.requestSerialize,
        check.responseDeserialize,
        { service },
        (error, answer) => (error ? reject(error) : resolve(answer)),
      ),
    );
  expect(await health('')).toMatchObject({ status: 1 });
  expect(await health('trimast.api.apps.v1.AppsService')).toMatchObject({ status: 1 });
  await expect(health('nothing')).rejects.toMatchObject({ code: grpc.status.NOT_FOUND });
  const watch = methodDefinition(Health.method.watch);
  const watching = nobody.makeServerStreamRequest(watch.path, watch.requestSerialize, watch.responseDeserialize, {});
  for await (const status of watching) {
    expect(status).toMatchObject({ status: 1 });
    break;
  }
  nobody.close();
});

test('rejects a malformed message with INVALID_ARGUMENT and an unknown method with UNIMPLEMENTED', async () => {
  const raw = (path: string, bytes: Buffer) =>
    new Promise((resolve, reject) =>
      client.makeUnaryRequest(
        path,
        (value: Buffer) => value,
        (value) => value,
        bytes,
        (error, answer) => (error ? reject(error) : resolve(answer)),
      ),
    );
  await expect(raw(`/trimast.api.${apps}/CreateDeployment`, Buffer.from([255, 255, 255]))).rejects.toMatchObject({
    code: grpc.status.INVALID_ARGUMENT,
  });
  await expect(raw('/trimast.api.apps.v1.AppsService/CreateNothing', Buffer.alloc(0))).rejects.toMatchObject({
    code: grpc.status.UNIMPLEMENTED,
    details: expect.stringContaining('unknown gRPC method'),
  });
});
