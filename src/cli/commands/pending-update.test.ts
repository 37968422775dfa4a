import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { listAddons } from '../../addons/store.ts';
import { type ReachedCluster, reachCluster } from '../reach/index.ts';
import { addonImages } from './addon.ts';
import { upgrade } from './upgrade.ts';

vi.mock('../../addons/store.ts');
vi.mock('../reach/index.ts');
vi.mock('../upgrade/survey.ts');
vi.mock('../upgrade/trial.ts');
vi.mock('../upgrade/upgrade-machines.ts', () => ({ upgradeMachines: async () => {} }));

const written = (stream: NodeJS.WriteStream) => vi.mocked(stream.write).mock.calls.join('');

beforeEach(() => {
  const api = async () => ({ server: 'https://cluster.invalid', namespace: 'default' });
  vi.mocked(reachCluster).mockReturnValue({ kind: 'kubeconfig', api } as unknown as ReachedCluster);
  for (const stream of [process.stdout, process.stderr]) vi.spyOn(stream, 'write').mockReturnValue(true);
});
afterEach(() => void vi.restoreAllMocks());

test.each([{}, { finalize: true }])('upgrade with %j names a pending update and its risk on stderr', async (flags) => {
  vi.mocked(listAddons).mockResolvedValue([{ metadata: { name: 'ingress' }, spec: {}, status: { revision: 1 } }]);
  await upgrade({ timeout: '1m', ...flags });
  expect(written(process.stderr)).toMatch(/fails with 504.*"trimast addon update ingress"/);
  expect(written(process.stdout)).not.toContain('ingress');
});

test('upgrade succeeds with a warning if it cannot read the add-ons', async () => {
  vi.mocked(listAddons).mockRejectedValue(new Error('forbidden'));
  await upgrade({ timeout: '1m' });
  expect(written(process.stderr)).toMatch(/^warning: .*forbidden/);
});

test('addon images names the image of a pending update on stderr', () => {
  addonImages(['ingress']);
  expect(written(process.stdout)).toMatch(/^\S+\n$/);
  expect(written(process.stderr)).toContain('traefik:v3.7.1 ');
});
