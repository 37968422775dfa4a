/** Tests streamed creates and batched watch events with a stock gRPC library. */
import { connect } from 'node:http2';
import { create, toBinary } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { resources } from '../../api/types.ts';
import { systemClock } from '../../lib/clock.ts';
import { Auditor } from '../audit/index.ts';
import { parsePolicy } from '../audit/policy.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { methodOf, TypedClient } from './testing/typed-client.ts';

// biome-ignore lint/suspicious/noExplicitAny: tests look into answers freely
type Any = any;

const core = 'core.v1.CoreService';
const audited: Any[] = [];
let http: HttpHarness;
let client: TypedClient;
beforeAll(async () => {
  const policy = parsePolicy(
    '{apiVersion: audit.k8s.io/v1, kind: Policy, omitStages: [RequestReceived], rules: [{level: Metadata}]}',
  );
  const sink = { write: (event: Any) => audited.push(event), close: async () => undefined };
  http = await startHttpHarness({ auditor: new Auditor(policy, [sink as never], systemClock) });
  client = new TypedClient(http, 'admin');
});
afterAll(async () => {
  client.close();
  await http.stop();
});

const object = (name: string, data: Record<string, string> = {}, namespace = 'default') => ({
  metadata: { name, namespace, labels: { made: 'here' } },
  data,
});
const stored = (name: string, namespace = 'default') => http.find(resources.configMaps, { namespace, name });

function createMany(objects: readonly object[], as = client, headers?: Record<string, string>): Promise<Any[]> {
  const creating = as.both(core, 'CreateManyConfigMaps', headers);
  for (const one of objects) creating.write(one);
  creating.end();
  return creating.toArray();
}

test('responses keep the order of the objects, and a rejected object does not end the stream', async () => {
  const answers = await createMany([
    object('first'),
    object('Größe'),
    object('first'),
    object('large', { all: 'x'.repeat(3 * 1024 * 1024) }),
    { metadata: { generateName: 'made-up-', namespace: 'default' } },
    object('nowhere', {}, 'missing'),
    object('last'),
  ]);
  expect(answers.map(({ failure }) => failure?.code ?? 0)).toEqual([
    grpc.status.OK,
    grpc.status.INVALID_ARGUMENT,
    grpc.status.ALREADY_EXISTS,
    grpc.status.RESOURCE_EXHAUSTED,
    grpc.status.OK,
    grpc.status.NOT_FOUND,
    grpc.status.OK,
  ]);
  const { metadata } = stored('first')!;
  expect(answers[0]).toMatchObject({
    name: 'first',
    namespace: 'default',
    uid: metadata!.uid,
    resourceVersion: metadata!.resourceVersion,
  });
  expect(JSON.parse(answers[1].failure.status).details.causes[0].field).toBe('metadata.name');
  expect(answers[2].failure.message).toBe('configmaps "first" already exists');
  expect(stored(answers[4].name)).toBeDefined();
  expect(stored('last')).toBeDefined();
});

test('each object is authorized and audited separately', async () => {
  const role = { group: 'rbac.authorization.k8s.io', version: 'v1' };
  const metadata = { name: 'makers', namespace: 'default' };
  const rules = [{ apiGroups: [''], resources: ['configmaps'], verbs: ['create'] }];
  await http.client.create({ ...role, resource: 'roles' }, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'Role',
    metadata,
    rules,
  } as never);
  await http.client.create({ ...role, resource: 'rolebindings' }, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'RoleBinding',
    metadata,
    roleRef: { apiGroup: role.group, kind: 'Role', name: 'makers' },
    subjects: [{ apiGroup: role.group, kind: 'User', name: 'eve' }],
  } as never);
  const eve = new TypedClient(http, 'eve');
  audited.length = 0;
  const answers = await createMany([object('hers'), object('not-hers', {}, 'kube-system'), object('hers-too')], eve);
  eve.close();
  expect(answers.map(({ failure }) => failure?.code ?? 0)).toEqual([0, grpc.status.PERMISSION_DENIED, 0]);
  expect(stored('not-hers', 'kube-system')).toBeUndefined();
  await expect.poll(() => audited).toHaveLength(3);
  const traces = audited.map(({ verb, user, objectRef, responseStatus }) => [
    ...[verb, user.username, objectRef.namespace, objectRef.name, responseStatus.code],
  ]);
  expect(traces).toEqual(
    expect.arrayContaining([
      ['create', 'eve', 'default', 'hers', 201],
      ['create', 'eve', 'kube-system', 'not-hers', 403],
      ['create', 'eve', 'default', 'hers-too', 201],
    ]),
  );
});

test('the dry-run and field-manager headers of a stream apply to its objects', async () => {
  const [dry] = await createMany([object('dry')], client, { 'dry-run': 'true' });
  expect(dry).toMatchObject({ name: 'dry', resourceVersion: '' });
  expect(stored('dry')).toBeUndefined();
  await createMany([object('owned', { a: 'b' })], client, { 'field-manager': 'tests' });
  const owned = await http.client.get(resources.configMaps, { namespace: 'default', name: 'owned' });
  expect(owned.metadata!.managedFields).toMatchObject([{ manager: 'tests' }]);
});

test('a stream of 2,000 objects gets every response in order, even if the client reads late', async () => {
  const creating = client.both(core, 'CreateManyConfigMaps');
  const names = Array.from({ length: 2_000 }, (_, index) => `many-${index}`);
  for (const name of names) creating.write(object(name));
  creating.end();
  await expect.poll(() => stored('many-200')).toBeDefined();
  expect((await creating.toArray()).map(({ name }: Any) => name)).toEqual(names);
});

test('a malformed message gets a failure response', async () => {
  const creating = client.makeBidiStreamRequest(
    '/trimast.api.core.v1.CoreService/CreateManyConfigMaps',
    (value: Buffer) => value,
    (value: Buffer) => value,
  );
  const answers: Buffer[] = [];
  creating.on('data', (answer: Buffer) => answers.push(answer));
  creating.write(Buffer.from([255, 255, 255]));
  creating.end();
  await new Promise((resolve) => creating.once('end', resolve));
  // Field 6 is the failure.
  expect(answers.map(([tag]) => tag! >> 3)).toEqual([6]);
});

test('cancelling a stream keeps an object that it already created, and a later stream still works', async () => {
  const creating = client.both(core, 'CreateManyConfigMaps');
  const ended = new Promise((resolve) => creating.once('error', resolve));
  creating.write(object('before'));
  await new Promise((resolve) => creating.once('data', resolve));
  for (let count = 0; count < 100; count++) creating.write(object(`given-up-${count}`));
  creating.cancel();
  expect(await ended).toMatchObject({ code: grpc.status.CANCELLED });
  expect(await createMany([object('after')])).toMatchObject([{ name: 'after' }]);
  expect(stored('before')).toBeDefined();
});

/** Opens a raw watch, and records the chunks that arrive and the changes in them. */
async function watchRaw(maxDelayMs: number, resourceVersion: string) {
  const connection = connect(`https://localhost:${http.server.port}`, http.tlsOf('admin') as object);
  const watch = connection.request({
    ':method': 'POST',
    ':path': '/trimast.api.core.v1.CoreService/WatchConfigMaps',
    'content-type': 'application/grpc',
  });
  const { input } = methodOf(core, 'WatchConfigMaps');
  const message = toBinary(input, create(input, { labelSelector: 'of=delay', resourceVersion, maxDelayMs }));
  watch.end(Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]));
  const pieces: Buffer[] = [];
  watch.on('data', (piece: Buffer) => pieces.push(piece));
  await new Promise((resolve) => watch.once('response', resolve));
  const names = () =>
    [
      ...Buffer.concat(pieces)
        .toString('latin1')
        .matchAll(/delayed-\d+/g),
    ].map(([name]) => name);
  return { pieces, names, close: () => connection.close() };
}

test('a watch with a delay batches changes and delivers all of them in order', async () => {
  await createMany([object('before-delay')]);
  const { resourceVersion = '' } = stored('before-delay')!.metadata!;
  const watch = await watchRaw(1_000, resourceVersion);
  const names = Array.from({ length: 8 }, (_, index) => `delayed-${index}`);
  for (const name of names) {
    const metadata = { name, namespace: 'default', labels: { of: 'delay' } };
    await http.client.create(resources.configMaps, { apiVersion: 'v1', kind: 'ConfigMap', metadata });
  }
  await expect.poll(watch.names, { timeout: 10_000 }).toEqual(names);
  expect(watch.pieces.length).toBeLessThan(names.length);
  watch.close();
});

test('on shutdown, a create stream and a watch end with UNAVAILABLE, and the watch first delivers its delayed batch', async () => {
  const ending = await startHttpHarness();
  const caller = new TypedClient(ending, 'admin');
  const watch = caller.stream(core, 'WatchConfigMaps', { namespace: 'default', maxDelayMs: 60_000 });
  const told: Any[] = [];
  watch.on('data', (change: Any) => told.push(change));
  const watchEnded = new Promise((resolve) => watch.once('error', resolve));
  await expect.poll(() => told.at(-1)?.type).toBe(4);
  const creating = caller.both(core, 'CreateManyConfigMaps');
  const creatingEnded = new Promise((resolve) => creating.once('error', resolve));
  creating.write(object('last'));
  expect(await new Promise((resolve) => creating.once('data', resolve))).toMatchObject({ name: 'last' });
  await ending.stop();
  expect(await creatingEnded).toMatchObject({ code: grpc.status.UNAVAILABLE });
  expect(await watchEnded).toMatchObject({ code: grpc.status.UNAVAILABLE });
  // The event for the object "last" was still waiting in a delayed batch at shutdown.
  expect(told.map(({ object }) => object.metadata.name)).toContain('last');
  caller.close();
});
