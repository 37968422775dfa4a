import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openTarget } from '../../backup/index.ts';
import type { MasterConfig } from '../../server/config.ts';
import { placeKeys, readKeys, writeKeys } from './keys-file.ts';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-keys-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function config(): MasterConfig {
  const pki = join(dir, 'old/pki');
  mkdirSync(pki, { recursive: true });
  for (const name of ['ca.crt', 'ca.key', 'service-account.key', 'm1.key'])
    writeFileSync(join(pki, name), `old ${name}`);
  return {
    name: 'm1',
    clusterId: 'c',
    dataDir: '/var/lib/data',
    tls: { caFile: join(pki, 'ca.crt'), certFile: join(pki, 'm1.crt'), keyFile: join(pki, 'm1.key') },
    serviceAccountKeyFile: join(pki, 'service-account.key'),
    signing: { certFile: join(pki, 'ca.crt'), keyFile: join(pki, 'ca.key') },
  } as unknown as MasterConfig;
}

test('writes an owner-only keys file next to the backup, and restores only the keys that are missing', async () => {
  const { name } = await writeKeys(openTarget(dir), 'x.backup', config());
  expect(statSync(join(dir, name)).mode & 0o777).toBe(0o600);
  const keys = await readKeys(join(dir, 'x.backup'), {});
  expect(keys).toMatchObject({ clusterId: 'c', config: { serviceAccountKeyFile: 'pki/service-account.key' } });
  expect(keys!.files.map(({ path }) => path).sort()).toEqual(['pki/ca.crt', 'pki/ca.key', 'pki/service-account.key']);

  const fresh = join(dir, 'new');
  mkdirSync(join(fresh, 'pki'), { recursive: true });
  writeFileSync(join(fresh, 'pki/ca.crt'), 'there already');
  placeKeys(fresh, keys!);
  const read = (file: string) => readFileSync(join(fresh, 'pki', file), 'utf8');
  expect([read('ca.crt'), read('ca.key')]).toEqual(['there already', 'old ca.key']);
});

test('returns undefined for a missing keys file, and rejects a damaged one and paths outside the directory', async () => {
  expect(await readKeys(join(dir, 'x.backup'), {})).toBeUndefined();
  writeFileSync(join(dir, 'x.keys'), '{"format":');
  await expect(readKeys(join(dir, 'x.backup'), {})).rejects.toThrow('cannot be read');
  const outside = { format: 1, clusterId: 'c', config: {}, files: [{ path: '../x', content: '' }] } as const;
  expect(() => placeKeys(dir, outside)).toThrow('outside');
});
