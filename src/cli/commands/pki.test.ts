import { X509Certificate } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { adminCertificate } from '../../pki/identities.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { findPki, pkiInit, pkiIssueUser } from './pki.ts';

const pki = mkdtempSync(join(tmpdir(), 'pki-commands-'));
const options = { pki, clusterName: 'c' };
const read = (name: string) => readFileSync(join(pki, name), 'utf8');
const stdout = vi.spyOn(process.stdout, 'write').mockReturnValue(true);

beforeAll(async () => {
  await new PkiDirectory(pki).init('test');
  await new PkiDirectory(pki).ensure('admin', adminCertificate);
});
afterAll(() => {
  stdout.mockRestore();
  rmSync(pki, { recursive: true });
});

it('init reports which files it created, or that nothing was changed', async () => {
  const directory = join(pki, 'init');
  const initWithout = async (...files: string[]) => {
    for (const file of files) rmSync(join(directory, file));
    await pkiInit({ pki: directory, name: 'c' });
    return stdout.mock.lastCall?.[0];
  };
  expect(await initWithout()).toContain('ca.crt, ca.key and service-account.key.');
  expect(await initWithout()).toContain('nothing was changed');
  expect(await initWithout('service-account.key')).toContain('service-account.key was missing');
  expect(await initWithout('ca.crt')).toContain('ca.crt and ca.key.');
});

it("a user's certificate with different groups is not reused for a kubeconfig, and --force reissues it with the requested group", async () => {
  await pkiIssueUser('bob', { ...options, group: ['system:masters', 'a, b'] });
  await pkiIssueUser('bob', { ...options, group: ['a, b', 'system:masters'] });
  const viewer = { ...options, group: ['viewers'], server: '127.0.0.1:6443' };
  await expect(pkiIssueUser('bob', viewer)).rejects.toThrow('system:masters');
  expect(existsSync(join(pki, 'bob.kubeconfig'))).toBe(false);
  await pkiIssueUser('bob', { ...viewer, force: true });
  expect(new X509Certificate(read('bob.crt')).toLegacyObject().subject.O).toBe('viewers');
});

it("issuing fails if the user's existing certificate is valid for longer than --days", async () => {
  await pkiIssueUser('carol', options);
  await expect(pkiIssueUser('carol', { ...options, days: 7 })).rejects.toThrow('longer than 7 days');
});

it.each(['admin', 'service-account', 'ca'])(
  'a user cannot be named "%s", even with --force, and the existing key is unchanged',
  async (name) => {
    const key = read(`${name}.key`);
    for (const force of [false, true])
      await expect(pkiIssueUser(name, { ...options, force })).rejects.toThrow('another name');
    expect(read(`${name}.key`)).toBe(key);
  },
);

it('without --pki, the default directory is used unless it has no CA and this host is a master', () => {
  const paths = new MachinePaths(join(pki, 'root'));
  const missing = join(pki, 'none');
  expect(findPki(missing, paths)).toBe(missing);
  mkdirSync(paths.configDir, { recursive: true });
  writeFileSync(paths.masterConfig, '{}');
  expect(findPki(missing, paths)).toBe(paths.pkiDir);
  expect(findPki(pki, paths)).toBe(pki);
});

it('init keeps a ca.key that has no ca.crt under a new name, and prints that name', async () => {
  using stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const directory = join(pki, 'key-only');
  await pkiInit({ pki: directory, name: 'c' });
  expect(stderr).not.toHaveBeenCalled();
  const earlier: string[] = [];
  for (const _ of [1, 2]) {
    earlier.push(read('key-only/ca.key'));
    rmSync(join(directory, 'ca.crt'));
    await pkiInit({ pki: directory, name: 'c' });
  }
  const kept = readdirSync(directory).filter((name) => name.startsWith('ca.key.'));
  expect(kept.map((name) => read(`key-only/${name}`)).sort()).toEqual(earlier.sort());
  for (const file of kept.map((name) => join(directory, name))) {
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(stderr).toHaveBeenCalledWith(expect.stringContaining(file));
  }
  expect(await new PkiDirectory(directory).ensure('admin', adminCertificate)).toBe(true);
});
