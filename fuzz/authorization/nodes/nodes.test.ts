/** Compares the responses to a node's requests with those recorded from a real kube-apiserver (`record.ts`). */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { builtInSchemas } from '../../../src/api/schema/schema.ts';
import { type HttpHarness, startHttpHarness } from '../../../src/apiserver/testing/http-harness.ts';
import { NodeClient, type Recording } from './client.ts';
import { sides } from './objects.ts';
import { ofResource, requestsOf, type Stored } from './requests.ts';
import { persistentSources, podSources, typeOf } from './volumes.ts';

const real: Recording = JSON.parse(gunzipSync(readFileSync(new URL('./kube.json.gz', import.meta.url))).toString());

let server: HttpHarness;
let client: NodeClient;
let stored: Stored;

beforeAll(async () => {
  server = await startHttpHarness();
  client = await NodeClient.connect(server.server.port, server.pki);
  stored = await client.fill();
});
afterAll(async () => {
  client.close();
  await server.stop();
});

test('the test objects cover every volume type in the schemas', () => {
  const typesIn = (name: string) =>
    Object.entries(builtInSchemas().definitions.get(`io.k8s.api.core.v1.${name}`)!.properties!)
      .filter(([, { $ref = '' }]) => /(Source|Projection)$/.test($ref))
      .map(([type]) => type);
  const covered = (sources: object) => new Set(Object.keys(sources).map(typeOf));
  expect(covered(podSources(''))).toEqual(new Set(typesIn('Volume')));
  expect(covered(persistentSources(''))).toEqual(new Set(typesIn('PersistentVolumeSpec')));
  expect(Object.keys(podSources(''))).toEqual(
    expect.arrayContaining(typesIn('VolumeProjection').map((type) => `projected-${type}`)),
  );
});

/**
 * Counts both 403 and 405 as a refusal. Kubernetes authorizes a request before it checks that the resource supports the
 * verb, but Trimast checks the verb first.
 */
const isRefusal = (code: number) => code === 403 || code === 405;

test(`a node's requests are refused and allowed as in Kubernetes ${real.version}, with two documented differences`, async () => {
  const codes = await client.ask(requestsOf(real.served, stored));
  expect(Object.keys(codes)).toEqual(Object.keys(real.codes));
  const differences = Object.entries(codes)
    .filter(([id, code]) => isRefusal(code) !== isRefusal(real.codes[id]!) || (real.codes[id]! < 300 && code >= 300))
    .map(([id, code]) => `${id}: ${code}, not ${real.codes[id]}`);
  // docs/security/model.md documents both differences.
  expect(differences).toEqual([
    'GET /api/v1/namespaces/default/pods/absent: 404, not 403',
    'POST /api/v1/namespaces/default/serviceaccounts/own/token own [registry.trimast.io]: 201, not 403',
  ]);
});

test('of the kinds that only Trimast serves, a node can access only LogPipelines', async () => {
  const known = new Set(real.served.map(({ root, name }) => `${root}/${name}`));
  const own = (await client.discover()).filter(({ root, name }) => !known.has(`${root}/${name}`));
  const codes = await client.ask(own.flatMap((one) => ofResource(one, stored)));
  // The node passes authorization for the requests in `expected`, and gets a 404 because the pipelines do not exist.
  const pipelines = '/apis/logs.trimast.io/v1/namespaces/default/logpipelines';
  const expected = sides.flatMap((name) => [`GET ${pipelines}/${name}`, `PUT ${pipelines}/${name}/status`]);
  expect(
    Object.keys(codes)
      .filter((id) => !isRefusal(codes[id]!))
      .sort(),
  ).toEqual(expected.sort());
});
