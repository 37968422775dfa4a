import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { resources } from '../../api/types.ts';
import { startHttpHarness } from '../../apiserver/testing/http-harness.ts';
import { ApiSources } from './api-sources.ts';

let http: Awaited<ReturnType<typeof startHttpHarness>>;
const masters = [{ id: 1, name: 'm1', status: { role: 'leader', leaderId: 1, isStoreFull: false } }];

beforeAll(async () => {
  http = await startHttpHarness({ machines: (exchange) => exchange.sendJson(200, { authorities: [], members: [] }) });
  await http.client.create(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n1' } });
});
afterAll(() => http.stop());

async function problemsSeenBy(user: string): Promise<string[]> {
  const { caFile, certFile, keyFile } = http.pki.files(user);
  const [ca, cert, key] = [caFile, certFile, keyFile].map((file) => readFileSync(file, 'utf8'));
  const access = { ca, cert, key, server: `https://127.0.0.1:${http.server.port}`, namespace: 'default' };
  const sources = new ApiSources({ masters, access });
  const problems = await sources.problems().finally(() => sources.close());
  return problems.map(({ kind, subject }) => `${kind} ${subject.name}`);
}

test('kinds that the server lacks have no problems, and kinds that the user may not list count as unchecked', async () => {
  expect(await problemsSeenBy('admin')).toEqual(['node-not-ready n1']);
  const refused = await problemsSeenBy('eve');
  expect(refused).toContain('check-failed nodes');
  expect(refused).not.toContain('node-not-ready n1');
});

test('if no master responds, one entry stands for all checks that could not run', async () => {
  const sources = new ApiSources({ masters: [{ id: 1, name: 'm1', status: undefined }], access: undefined });
  expect((await sources.problems()).map(({ kind }) => kind)).toEqual([
    'no-leader',
    'master-unreachable',
    'check-failed',
  ]);
});
