import { afterAll, beforeAll, expect, test } from 'vitest';
import { resources } from '../../api/types.ts';
import { objectKey } from '../keys.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { configMap, grant } from '../testing/test-api.ts';

const path = '/api/v1/namespaces/default/configmaps';
const unsafe = { ignoreStoreReadErrorWithClusterBreakingPotential: true };
let http: HttpHarness;

beforeAll(async () => {
  http = await startHttpHarness();
});
afterAll(() => http.stop());

const remove = async (name: string, body: object, as = 'admin') =>
  (await http.call('DELETE', `${path}${name}`, { body, as })).status;

test('an object that cannot be decoded is deleted only with the unsafe delete option and the permission for it', async () => {
  const key = objectKey(resources.configMaps, 'default', 'broken');
  await http.store.transact({ compare: [], success: [{ type: 'put', key, value: Buffer.from('{"metadata":{"na') }] });
  const rule = { apiGroups: [''], resources: ['configmaps'] };
  await grant(http.client, 'eve', { ...rule, verbs: ['delete'] });
  expect([await remove('/broken', {}), await remove('/broken', unsafe, 'eve')]).toEqual([500, 403]);
  await grant(http.client, 'eve', { ...rule, verbs: ['unsafe-delete-ignore-read-errors'] });
  expect(await remove('/broken', { ...unsafe, gracePeriodSeconds: 0 }, 'eve')).toBe(422);
  expect(await remove('/broken', { ...unsafe, dryRun: ['All'] }, 'eve')).toBe(200);
  expect(http.store.get(key)).toBeDefined();
  expect([await remove('/broken', unsafe, 'eve'), await remove('/broken', unsafe, 'eve')]).toEqual([200, 404]);
});

test('the unsafe delete option does not delete a readable object', async () => {
  await http.client.create(resources.configMaps, configMap('sound'));
  expect([await remove('/sound', unsafe), await remove('', unsafe)]).toEqual([409, 422]);
  expect((await http.call('GET', `${path}/sound`)).status).toBe(200);
});
