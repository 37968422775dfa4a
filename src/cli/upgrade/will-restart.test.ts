import { expect, test, vi } from 'vitest';
import type { ReachedCluster } from '../reach/index.ts';
import { willRestart } from './will-restart.ts';

const agent = vi.hoisted(() => ({ installedVersion: '' }));
vi.mock('../../client/https-transport.ts', () => ({
  HttpsTransport: class {
    async send({ path }: { path: string }) {
      const items = [{ metadata: { name: 'w1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } }];
      if (agent.installedVersion === '') throw new Error('no response');
      return Buffer.from(JSON.stringify(path.endsWith('/nodes') ? { items } : { version: '0.3.0', ...agent }));
    }
    close() {}
  },
}));

test.each([
  ['kubeconfig', false, '0.3.0', false],
  ['kubeconfig', false, '0.3.1', true],
  ['kubeconfig', false, '', true],
  ['machine', true, '0.3.0', true],
  ['machine', undefined, '0.3.0', true],
  ['folder', false, '0.3.0', true],
])('%s, master outdated: %s, agent has "%s": restarts is %s', async (kind, isOutdated, installed, expected) => {
  agent.installedVersion = installed;
  const reached = { kind, api: async () => ({}) } as unknown as ReachedCluster;
  const masters = [{ name: 'm1', version: '0.3.0', knownLevel: 7, level: 6, isOutdated }];
  expect(await willRestart(reached, { masters, silent: [] })).toBe(expected);
});
