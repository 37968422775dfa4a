import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { addonCluster } from '../../addons/testing/cluster.ts';
import { resources } from '../../api/types.ts';
import { withSession } from '../api/api-session.ts';
import { addonEnable } from '../commands/addon.ts';

vi.mock('../api/api-session.ts');

test('a .skip file prunes nothing that its manifest has installed', { timeout: 60_000 }, async () => {
  const { client, until } = await addonCluster({ builtIns: [] });
  vi.mocked(withSession).mockImplementation(async (_, action) => action({ client } as never));
  const directory = mkdtempSync(join(tmpdir(), 'trimast-skip-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const write = (file: string, text: string) => writeFileSync(join(directory, file), text);
  const secret = (name: string) => `{apiVersion: v1, kind: Secret, metadata: {name: ${name}}}`;
  const enable = async () => {
    await addonEnable('mine', { filename: [directory], wait: false, timeout: '1m' });
    await until('mine', /^Ready/);
    return (await client.list(resources.secrets, { namespace: 'default' })).items.map(({ metadata }) => metadata?.name);
  };
  for (const name of ['a', 'b', 'c']) write(`${name}.yaml`, secret(name));
  expect(await enable()).toEqual(['a', 'b', 'c']);

  write('a.yaml.skip', '');
  write('a.yaml', secret('renamed'));
  expect(await enable()).toEqual(['a', 'b', 'c']);

  write('a.yaml', 'not: [valid');
  expect(await enable()).toEqual(['a', 'b', 'c']);

  rmSync(join(directory, 'b.yaml'));
  rmSync(join(directory, 'a.yaml'));
  expect(await enable()).toEqual(['c']);
});
