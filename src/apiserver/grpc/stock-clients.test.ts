/** Tests behavior that is common in stock gRPC clients: default message limits, compression and unset scalars. */
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { resources } from '../../api/types.ts';
import { PatchType } from '../../gen/trimast/call/v1/call_pb.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { TypedClient } from './testing/typed-client.ts';

const [apps, core] = ['apps.v1.AppsService', 'core.v1.CoreService'];
const namespace = 'default';
const invalid = { code: grpc.status.INVALID_ARGUMENT };
let http: HttpHarness;
let client: TypedClient;
beforeAll(async () => {
  http = await startHttpHarness();
  client = new TypedClient(http, 'admin');
});
afterAll(async () => {
  client.close();
  await http.stop();
});

const configMap = (name: string, bytes = 1) => ({
  metadata: { name, namespace, labels: { size: String(bytes) } },
  data: { text: 'x'.repeat(bytes) },
});
const deployment = (name: string, spec: object = {}) => ({
  metadata: { name, namespace },
  spec: {
    selector: { matchLabels: { app: name } },
    template: { metadata: { labels: { app: name } }, spec: { containers: [{ name: 'main', image: 'busybox' }] } },
    ...spec,
  },
});

test("a list of large objects is split into messages that fit a client's default size limit", async () => {
  for (const name of 'abcdef') await client.call(core, 'CreateConfigMap', configMap(name, 900_000));
  const pages = await client.stream(core, 'ListConfigMaps', { labelSelector: 'size=900000', pageSize: 5 }).toArray();
  const names = pages.map(({ items }) => items.map(({ metadata }: ReturnType<typeof configMap>) => metadata.name));
  expect(names).toEqual([['a', 'b', 'c'], ['d', 'e'], ['f']]);
  expect(new Set(pages.map(({ metadata }) => metadata.resourceVersion)).size).toBe(1);
});

test.each(['gzip', 'deflate'] as const)(
  '%s-compressed requests are accepted, and the size limit applies after decompression',
  async (encoding) => {
    const options = { 'grpc.default_compression_algorithm': grpc.compressionAlgorithms[encoding] };
    const compressing = new TypedClient(http, 'admin', options);
    const created = await compressing.call(core, 'CreateConfigMap', configMap(encoding, 500_000));
    expect(created.data.text).toHaveLength(500_000);
    await expect(compressing.call(core, 'CreateConfigMap', configMap('huge', 4_000_000))).rejects.toMatchObject({
      code: grpc.status.RESOURCE_EXHAUSTED,
    });
    const names = Array.from({ length: 20 }, (_, index) => `${encoding}-${index}`);
    const many = compressing.both(core, 'CreateManyConfigMaps');
    for (const name of names) many.write(configMap(name));
    expect((await many.end().toArray()).map(({ name }) => name)).toEqual(names);
    const tooLarge = compressing.both(core, 'CreateManyConfigMaps').end(configMap('huge', 4_000_000));
    await expect(tooLarge.toArray()).rejects.toMatchObject({ code: grpc.status.RESOURCE_EXHAUSTED });
    compressing.close();
  },
);

test('apply resets the fields named in zero-fields to false or 0, and rejects invalid paths', async () => {
  const theirs = deployment('paused', { paused: true, minReadySeconds: 5 });
  Object.assign(theirs.spec.template.spec.containers[0]!, { tty: true });
  await client.call(apps, 'ApplyDeployment', theirs, { 'field-manager': 'other' });
  const apply = (zeroFields: string, force = 'true') =>
    client.call(apps, 'ApplyDeployment', deployment('paused'), {
      'field-manager': 'tests',
      'zero-fields': zeroFields,
      force,
    });
  await expect(apply('spec.paused', 'false')).rejects.toMatchObject({ code: grpc.status.ABORTED });
  const containers = 'spec.template.spec.containers';
  for (const path of ['', 'spec.pause', 'spec', 'spec.paused.x', `${containers}.tty`, `${containers}[1].tty`])
    await expect(apply(path), path).rejects.toMatchObject(invalid);
  const { spec } = await apply(`spec.paused, spec.min_ready_seconds,${containers}[0].tty`);
  expect([spec.paused, spec.minReadySeconds, spec.template.spec.containers[0].tty].filter(Boolean)).toEqual([]);
});

test('an apply patch with a JSON manifest can set a field to false', async () => {
  const apply = (manager: string, paused: boolean) => {
    const patch = JSON.stringify({ apiVersion: 'apps/v1', kind: 'Deployment', ...deployment('plain', { paused }) });
    const request = { namespace, name: 'plain', type: PatchType.APPLY, patch };
    return client.call(apps, 'PatchDeployment', request, { 'field-manager': manager, force: 'true' });
  };
  expect((await apply('other', true)).spec.paused).toBe(true);
  expect((await apply('tests', false)).spec.paused).toBeUndefined();
});

test('the type of an IntOrString is inferred if omitted, and an unknown type is rejected', async () => {
  const create = (name: string, targetPort: object) =>
    client.call(core, 'CreateService', { metadata: { name, namespace }, spec: { ports: [{ port: 80, targetPort }] } });
  expect((await create('named', { strVal: 'http' })).spec.ports[0].targetPort).toEqual({ type: '1', strVal: 'http' });
  expect((await create('number', { intVal: 8080 })).spec.ports[0].targetPort).toEqual({ intVal: 8080 });
  await expect(create('unknown', { type: 2n, strVal: 'http' })).rejects.toMatchObject(invalid);
});

test('an unknown propagation policy, or a misspelled, invalid or unsupported write header, is rejected without deleting the object', async () => {
  const key = { namespace, name: 'kept' };
  await client.call(core, 'CreateConfigMap', configMap('kept'));
  await expect(client.call(core, 'DeleteConfigMap', { ...key, propagationPolicy: 7 })).rejects.toMatchObject(invalid);
  for (const headers of [{ dry_run: 'true' }, { dryRun: 'All' }, { force: 'yes' }, { 'zero-fields': 'immutable' }])
    await expect(client.call(core, 'DeleteConfigMap', key, headers)).rejects.toMatchObject(invalid);
  expect(await http.find(resources.configMaps, key)).toBeDefined();
  const exec = client.both(core, 'ExecInPod', { 'dry-run': 'true' });
  await expect(exec.toArray()).rejects.toMatchObject({ ...invalid, details: expect.stringContaining('dry-run') });
});
