import { expect, test, vi } from 'vitest';
import type { ConfigMap } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { builtInAddons } from './built-in/index.ts';
import { ingress } from './built-in/ingress.ts';
import { sha256 } from './bundle.ts';
import { heldRevision } from './held-revision.ts';
import { resolveOptions } from './options.ts';
import { findAddon, saveAddon } from './store.ts';
import { addonCluster, patience } from './testing/cluster.ts';
import type { Addon, BuiltInAddon } from './types.ts';

const appliedWith = (revision?: number) => ({ spec: {}, status: { revision } }) as Addon;

test('during a trial, every built-in add-on has the revision of release 21eb6bf', () => {
  const revisions = builtInAddons.map((one) => [one.name, heldRevision(one, appliedWith()).revision]);
  expect(Object.fromEntries(revisions)).toEqual({ ingress: 1, certificates: 1, helm: 1 });
});

test("during a trial, Traefik's DaemonSet and ConfigMap are exactly those of release 21eb6bf", () => {
  const held = heldRevision(ingress, appliedWith(1));
  const manifests = held.render(resolveOptions(held, { args: '--log.level=DEBUG' }));
  const own = manifests.filter(({ kind }) => kind === 'DaemonSet' || kind === 'ConfigMap');
  // The digest was computed with that release's code.
  expect(sha256(JSON.stringify(own))).toBe('d069fd1e62e65d1c37872c80da2409c4a6374ed5d18e8955ead15beb796bd74c');
});

test('an add-on that already has the new revision keeps it during a trial', () => {
  expect(heldRevision(ingress, appliedWith(ingress.revision))).toBe(ingress);
});

test('the controller applies the previous revision during a trial, and the new one as soon as the trial ends', async () => {
  const rendering = (value: string) => () => [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: 'default', name: 'demo' }, data: { value } },
  ];
  const demo: BuiltInAddon = {
    ...{ name: 'demo', description: '', options: {}, revision: 2, render: rendering('new') },
    previous: { revision: 1, render: rendering('old') },
  };
  let isOn = true;
  let notify = () => {};
  const onChange = (_: AbortSignal, callback: () => void) => {
    notify = callback;
  };
  const { client, until } = await addonCluster({ builtIns: [demo], hold: { isOn: () => isOn, onChange } });
  const state = async () => [
    (await findAddon(client, 'demo'))?.status?.revision,
    (await client.get<ConfigMap>(resources.configMaps, { namespace: 'default', name: 'demo' })).data?.value,
  ];
  await saveAddon(client, 'demo', {});
  await until('demo', /^Ready/);
  expect(await state()).toEqual([1, 'old']);
  isOn = false;
  notify();
  await vi.waitFor(async () => expect(await state()).toEqual([2, 'new']), patience);
});
