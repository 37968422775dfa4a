import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { resolveMasterConfig } from '../../server/load-config.ts';
import { hardenedMaster, inheritedSettings } from '../install/hardened.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { renderFounder } from '../install/render-machine.ts';
import { needsOf } from './needs.ts';

const paths = new MachinePaths();
const network = {
  podCidr: '10.128.0.0/16',
  nodeCidrMaskSize: 24,
  serviceCidr: '10.96.0.0/16',
  clusterDomain: 'cluster.local',
};
const founder = renderFounder(paths, { clusterId: 'a', name: 'm1', address: '10.0.0.1', network, listen: '::' });

test('a master gets a capability only for a virtual address or a low port', () => {
  const capabilities = (change: object) => needsOf({ ...founder, ...change }, paths.masterConfig).capabilities;
  expect(capabilities({})).toEqual([]);
  expect(capabilities({ network: { ...network, virtualAddress: '10.0.0.9' } })).toEqual(['net_admin']);
  expect(capabilities({ members: [{ ...founder.members[0], apiAddress: '[fd00::1]:443' }] })).toEqual([
    'net_bind_service',
  ]);
});

test('resolves paths relative to the configuration, and ignores buckets, standard output and abstract sockets', () => {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-needs-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const providers = '# endpoint: unix:///run/old.sock\nendpoint: "unix:///run/kms.sock"\nendpoint: unix:///@kms\n';
  writeFileSync(join(folder, 'encryption.yaml'), providers);
  const needs = needsOf(
    {
      ...founder,
      cloud: { address: 'unix:/run/cloud.sock' },
      backup: { schedule: '1h', to: 's3://bucket', s3: { credentialsFile: 's3-credentials' } },
      apiServer: {
        encryption: { configurationFile: 'encryption.yaml' },
        audit: { policyFile: '/srv/policy.yaml', log: { path: '-' } },
      },
    },
    join(folder, 'master.json'),
  );
  expect(needs).toMatchObject({ backupDirectory: undefined, auditLog: undefined });
  expect(needs.sockets).toEqual(['/run/cloud.sock', '/run/kms.sock']);
  expect(needs.files).toEqual(expect.arrayContaining([join(folder, 's3-credentials'), '/srv/policy.yaml']));
  // The master creates its identity key itself.
  expect(needs.files).not.toContain(founder.identityKeyFile);
});

test("hardening keeps a restored cluster's OIDC issuers and audit settings, and a worker's own settings override inherited ones", () => {
  const oidc = [{ issuer: 'https://issuer.example', audiences: ['a'] }];
  const audit = { policyFile: '/srv/policy.yaml' };
  const hardened = hardenedMaster(paths, { apiServer: { authentication: { oidc }, audit } });
  const { apiServer } = resolveMasterConfig({ ...founder, ...hardened }, paths.configDir, 'master.json');
  expect(apiServer).toMatchObject({ authentication: { oidc, anonymous: 'health' } });
  expect(apiServer?.audit).toEqual(audit);
  expect(inheritedSettings(hardened, { streamIdleTimeoutMs: 1_000 })).toEqual({
    tlsPolicy: { minVersion: '1.2' },
    streamIdleTimeoutMs: 1_000,
  });
});
