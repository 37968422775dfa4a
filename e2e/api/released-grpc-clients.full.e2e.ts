/** Runs clients generated from the last release's `.proto` files against a master of this version. */
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { credentials, makeClientConstructor, type ServiceDefinition } from '@grpc/grpc-js';
import { loadSync, type PackageDefinition } from '@grpc/proto-loader';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster, type Member } from '../support/cluster.ts';
import { hasRelease, Release } from '../support/released.ts';

// biome-ignore lint/suspicious/noExplicitAny: what is loaded while the test runs has no types
type Any = any;

const released = '8b724f9';

describe.skipIf(!hasRelease(released))(`gRPC clients of ${released}`, () => {
  let cluster: Cluster;
  let old: Release;
  let master: Member;
  let protos: PackageDefinition;
  const opened: Any[] = [];
  const pki = (name: string) => join(cluster.dir, 'pki', name);

  beforeAll(async () => {
    cluster = new Cluster();
    old = new Release(released);
    const cwd = join(old.folder, 'proto');
    protos = loadSync(globSync('trimast/api/**/*.proto', { cwd }), { includeDirs: [cwd], enums: String });
    await cluster.up('--masters', '1', '--workers', '0', '--hollow', '1');
    master = (await cluster.status()).members.find(({ kind }) => kind === 'master')!;
  }, 300_000);

  afterAll(async () => {
    for (const client of opened) client.close();
    await cluster?.destroy();
    old?.remove();
  });

  function connect(service: string): Any {
    const [ca, cert, key] = ['ca.crt', 'admin.crt', 'admin.key'].map((name) => readFileSync(pki(name)));
    const Client = makeClientConstructor(protos[service] as ServiceDefinition, service);
    const options = { 'grpc.ssl_target_name_override': 'kubernetes' };
    opened.push(new Client(`${master.address}:${master.ports.api}`, credentials.createSsl(ca!, key, cert), options));
    return opened.at(-1);
  }

  const call = (client: Any, method: string, request: object): Promise<Any> =>
    promisify(client[method].bind(client))(request);

  test('can list every kind outside the v1beta1 APIs', async () => {
    let kinds = 0;
    for (const service of Object.keys(protos).filter((name) => !('format' in protos[name]!))) {
      if (service.includes('.v1beta1.')) continue;
      const client = connect(service);
      for (const method of Object.keys(protos[service]!).filter((name) => name.startsWith('List'))) {
        expect((await client[method]({}).toArray())[0].metadata.resourceVersion, method).toMatch(/^\d+$/);
        kinds++;
      }
    }
    expect(kinds).toBeGreaterThan(50);
  });

  test('can read and patch an object without losing a field that they do not know', async () => {
    const spec = { preventPodSchedulingIfMissing: true };
    const driver = { apiVersion: 'storage.k8s.io/v1', kind: 'CSIDriver', metadata: { name: 'a.test' }, spec };
    await cluster.kubectl('create -f -', JSON.stringify(driver));
    const storage = connect('trimast.api.storage.v1.StorageService');
    expect((await call(storage, 'GetCSIDriver', { name: 'a.test' })).spec.attachRequired).toBe(true);
    const patch = '{"metadata":{"labels":{"by":"released"}}}';
    await call(storage, 'PatchCSIDriver', { name: 'a.test', type: 'PATCH_TYPE_MERGE', patch });
    expect(await cluster.json('get csidriver a.test')).toMatchObject({
      metadata: { labels: { by: 'released' } },
      spec,
    });
  });

  test('can create, watch, update and delete a ConfigMap', async () => {
    const core = connect('trimast.api.core.v1.CoreService');
    const key = { namespace: 'default', name: 'typed' };
    const created = await call(core, 'CreateConfigMap', { metadata: key, data: { a: '1' } });
    await call(core, 'UpdateConfigMap', { ...created, data: { a: '2' } });
    await call(core, 'DeleteConfigMap', key);
    const { resourceVersion } = created.metadata;
    const watch = core.WatchConfigMaps({ namespace: 'default', fieldSelector: 'metadata.name=typed', resourceVersion });
    const changes: Any[] = [];
    for await (const message of watch.on('error', () => undefined).iterator({ destroyOnReturn: false }))
      if (message.object?.data && changes.push(message) >= 2) break;
    watch.cancel();
    expect(changes.map(({ type, object }) => `${type} ${object.data.a}`)).toEqual([
      'CHANGE_TYPE_MODIFIED 2',
      'CHANGE_TYPE_DELETED 2',
    ]);
  });

  test("the release's example for the resource service sees its Deployment become available", async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [
      join(old.folder, 'examples/grpc-client/main.ts'),
      ...['--address', `${master.address}:${master.ports.grpc}`],
      ...['--ca', pki('ca.crt'), '--cert', pki('admin.crt'), '--key', pki('admin.key')],
    ]);
    expect(stdout).toContain('available');
  });
});
