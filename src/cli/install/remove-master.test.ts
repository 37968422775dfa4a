import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { MasterConfig } from '../../server/config.ts';
import { noteHostSettings, restoreHostSettings } from './host-settings.ts';
import { MachinePaths } from './machine-paths.ts';
import { keepKeys, masterFiles, removeFiles } from './remove-master.ts';
import { removeState } from './remove-state.ts';
import { renderFounder } from './render-machine.ts';
import { undoMasterOnFailure } from './undo.ts';

let paths: MachinePaths;
let config: MasterConfig;
beforeEach(() => {
  paths = new MachinePaths(mkdtempSync(join(tmpdir(), 'trimast-remove-master-')));
  const network = { podCidr: '10.1.0.0/16', serviceCidr: '10.2.0.0/16', nodeCidrMaskSize: 24, clusterDomain: 'c' };
  config = renderFounder(paths, { clusterId: 'c', name: 'm1', address: '192.0.2.1', network, listen: '::' });
});
afterEach(() => rmSync(paths.root, { recursive: true }));

function put(file: string, content = 'x'): string {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content);
  return file;
}
const inPki = (name: string) => join(paths.pkiDir, name);

test("removing the master's files from a host that stays a worker keeps the node's files and deletes the masters' keys", () => {
  const nodes = ['ca.crt', 'node-m1.crt', 'node-m1.key', 'node-m1.key.previous'];
  const masters = ['ca.key', 'ca.key.next-1', 'service-account.key', 'admin.key', 'm1.key', 'm1.identity.key'];
  for (const name of [...nodes, ...masters, 'm1.epoch.json', 'front-proxy/ca.key']) put(inPki(name));
  const [credentialsFile, caFile] = ['s3-credentials', 'company.crt'].map((name) => put(join(paths.configDir, name)));
  put(paths.kubeconfig);
  put(join(paths.configDir, 'admission.json'));
  put(paths.agentConfig, JSON.stringify({ logs: { caFile } }));
  const backup = { schedule: '1h', to: 's3://bucket', s3: { credentialsFile, caFile } };
  removeFiles(masterFiles(paths, { ...config, backup }));
  expect(readdirSync(paths.pkiDir)).toEqual(nodes);
  expect(readdirSync(paths.configDir)).toEqual(['agent.json', 'company.crt', 'pki']);
});

test('keepKeys keeps a copy of an earlier keys file in the backup directory if the keys have changed', () => {
  put(paths.serviceAccountKeyFile, 'first');
  keepKeys(paths, config);
  keepKeys(paths, config);
  expect(readdirSync(paths.backupsDir)).toEqual(['trimast-c.keys']);
  put(paths.serviceAccountKeyFile, 'second');
  expect(readFileSync(keepKeys(paths, config), 'utf8')).toContain(btoa('second'));
  const older = readdirSync(paths.backupsDir)[1]!;
  expect(readFileSync(join(paths.backupsDir, older), 'utf8')).toContain(btoa('first'));
});

test('a worker that fails to become a master keeps its worker files and no master keys', async () => {
  const own = [paths.agentConfig, paths.caFile, join(paths.agentData, 'wanted.json')].map((file) => put(file));
  const configure = async () => Promise.reject(new Error(put(paths.caKeyFile)));
  await expect(undoMasterOnFailure(paths, configure)).rejects.toThrow('ca.key');
  expect([...own, paths.caKeyFile].filter(existsSync)).toEqual(own);
});

test('removeState keeps set-aside data that is listed in `spared`', () => {
  const [aside, current] = ['before-epoch-2/log', 'log'].map((name) => put(join(paths.masterData, name)));
  removeState(paths, { spared: new Set([dirname(aside!)]) });
  expect([aside!, current!].filter(existsSync)).toEqual([aside]);
});

test('ip_nonlocal_bind goes back to 0 only if it was 0 and the administrator has not configured it', () => {
  const file = (family: string) => join(paths.root, `proc/sys/net/${family}/ip_nonlocal_bind`);
  const values = () => ['ipv4', 'ipv6'].map((family) => readFileSync(file(family), 'utf8'));
  put(file('ipv4'), '0\n');
  put(file('ipv6'), '1');
  noteHostSettings(paths);
  put(file('ipv4'), '1');
  const own = put(join(paths.root, 'etc/sysctl.d/own.conf'), 'net.ipv4.ip_nonlocal_bind = 1\n');
  restoreHostSettings(paths);
  expect(values()).toEqual(['1', '1']);
  put(own, '# net.ipv4.ip_nonlocal_bind = 1\n');
  restoreHostSettings(paths);
  expect(values()).toEqual(['0', '1']);
});
