/** Tests that an unknown value of a safety option, such as dryRun, is rejected and that nothing is written. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { resources } from '../../api/types.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { pod } from '../testing/test-api.ts';

const path = '/api/v1/namespaces/default/pods/kept';
const eviction = (deleteOptions: object) => ({
  apiVersion: 'policy/v1',
  kind: 'Eviction',
  metadata: { name: 'kept' },
  deleteOptions,
});
let http: HttpHarness;
beforeAll(async () => {
  http = await startHttpHarness();
  await http.client.create(resources.pods, pod('kept', 'n1'));
});
afterAll(() => http.stop());

test.each([
  ['DELETE', '?dryRun=true', undefined],
  ['DELETE', '?dryRun', undefined],
  ['DELETE', '', { dryRun: [''] }],
  ['DELETE', '?orphanDependents=yes', undefined],
  ['DELETE', '?propagationPolicy=orphan', undefined],
  ['POST', '/eviction', eviction({ dryRun: ['true'] })],
  ['POST', '/eviction', eviction({ propagationPolicy: 'orphan' })],
  ['PATCH', '?force=yes', { metadata: { labels: { changed: 'yes' } } }],
])('%s %s %j is rejected as an unsupported value, and the object is unchanged', async (method, suffix, body) => {
  const before = await http.call('GET', path);
  const headers = { 'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json' };
  const response = await http.call(method, path + suffix, { body, headers });
  expect([response.status, response.body.message]).toEqual([400, expect.stringContaining('Unsupported value')]);
  expect((await http.call('GET', path)).body).toEqual(before.body);
});
