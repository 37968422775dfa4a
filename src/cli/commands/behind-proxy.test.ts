import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { HttpsTransport } from '../../client/https-transport.ts';
import { loadKubeconfig } from '../../client/kubeconfig.ts';
import { openBrowser } from '../dashboard/open-browser.ts';
import { callIdentityApi } from '../reach/identity-api.ts';
import { type ReachedCluster, reachCluster } from '../reach/index.ts';
import { ui } from './ui.ts';
import { userAdd } from './user.ts';

vi.mock('../dashboard/open-browser.ts');
vi.mock('../reach/identity-api.ts');
vi.mock('../reach/index.ts');

const access = { server: 'https://cluster.invalid', namespace: 'default', proxyUrl: 'http://me:secret@proxy.invalid' };
const stderr = () => vi.mocked(process.stderr.write).mock.calls.join('');

beforeEach(() => {
  vi.mocked(reachCluster).mockReturnValue({ kind: 'kubeconfig', api: async () => access } as unknown as ReachedCluster);
  for (const stream of [process.stdout, process.stderr]) vi.spyOn(stream, 'write').mockReturnValue(true);
});
afterEach(() => void vi.restoreAllMocks());

test.each([
  [undefined, 'http://proxy.invalid'],
  ['public.invalid', undefined],
])('user add with --server %s writes the proxy %s, and never its credentials', async (server, expected) => {
  const directory = mkdtempSync(join(tmpdir(), 'trimast-user-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  vi.mocked(callIdentityApi).mockResolvedValue({ certificate: 'c', authorities: 'a', expiresMs: 0 });
  const file = join(directory, 'kubeconfig');
  await userAdd('ann', { role: 'view', ttl: '1h', file, server });
  expect(loadKubeconfig(file).proxyUrl).toBe(expected);
  expect(stderr()).toMatch(/^(?!.*secret)warning: .*proxy\.invalid/);
});

test('ui does not hand its sign-in code to a browser, which would bypass the proxy', async () => {
  vi.spyOn(HttpsTransport.prototype, 'send').mockResolvedValue(Buffer.from('{"code":"c"}'));
  await ui({});
  expect(openBrowser).not.toHaveBeenCalled();
  expect(stderr()).toMatch(/^(?!.*secret)warning: .*proxy\.invalid/);
});
