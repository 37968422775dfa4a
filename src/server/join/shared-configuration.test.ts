import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import type { MasterConfig } from '../config.ts';
import { sharedConfiguration, withHostNeeds } from './shared-configuration.ts';

test('a new master gets the shared files at their standard paths, wherever this master stores them', () => {
  const root = mkdtempSync(join(tmpdir(), 'trimast-shared-'));
  const file = (path: string) => {
    const full = join(root, path);
    mkdirSync(dirname(full), { recursive: true });
    writeFileSync(full, path);
    return full;
  };
  try {
    const caFile = file('srv/tls/authority.pem');
    const config = {
      tls: { caFile, certFile: file('srv/tls/m1.pem'), keyFile: file('srv/tls/m1.key') },
      signing: { certFile: caFile, keyFile: file('srv/secret/authority.key') },
      serviceAccountKeyFile: file('etc/trimast/pki/tokens.key'),
      audit: { policyFile: file('etc/trimast/audit.yaml') },
    } as unknown as MasterConfig;
    const shared = sharedConfiguration(config);
    expect(shared.config).toMatchObject({
      signing: { certFile: 'pki/ca.crt', keyFile: 'pki/ca.key' },
      serviceAccountKeyFile: 'pki/service-account.key',
    });
    const contents = shared.files.map(({ path, content }) => [path, Buffer.from(content, 'base64').toString()]);
    expect(Object.fromEntries(contents)).toEqual({
      'pki/ca.crt': 'srv/tls/authority.pem',
      'pki/ca.key': 'srv/secret/authority.key',
      'pki/service-account.key': 'etc/trimast/pki/tokens.key',
    });
    expect(shared.elsewhere).toEqual([join(root, 'etc/trimast/audit.yaml')]);
  } finally {
    rmSync(root, { recursive: true });
  }
});

test("a new master's configuration includes the stored virtual address and backup directory, but not a stored S3 bucket", () => {
  const file = {
    network: { podCidr: '10.128.0.0/16' },
    backup: { schedule: '12h', to: '/a', keep: 3 },
  } as MasterConfig;
  const network = { ...file.network, virtualAddress: '10.0.0.9' };
  const stored = (to: string) => ({ ...file, network, backup: { schedule: '1h', to } });
  expect(withHostNeeds(file, stored('/b'))).toEqual({ network, backup: { schedule: '1h', to: '/b', keep: 3 } });
  expect(withHostNeeds(file, stored('s3://b')).backup).toEqual(file.backup);
});
