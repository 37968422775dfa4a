import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { encodeTrial } from '../../api/upgrade-trial.ts';
import { objectKey } from '../../apiserver/keys.ts';
import { TestS3Server } from '../../backup/testing/s3-server.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { holderAnnotation } from '../../cloud/bare-metal/provider.ts';
import { silentLogger as logger } from '../../lib/logger.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import type { Store } from '../../store/types.ts';
import { levels } from '../cluster-version/levels.ts';
import type { MasterConfig } from '../config.ts';
import { masterMember } from '../join/machine-ports.ts';
import { serviceCidrs } from '../service-ranges.ts';
import { certificateNames } from './certificate-names.ts';
import { LiveSettings } from './live-settings.ts';
import { withLocalCopy } from './local-copy.ts';
import { settingsFiles } from './overlay.ts';
import { restartingLoop } from './restarting-loop.ts';
import { type Absence, SettingsService } from './settings-service.ts';
import type { ChangeRequest } from './types.ts';

const members = [masterMember(1, 'm1', '192.0.2.1'), masterMember(2, 'm2', '192.0.2.2')];
let folder: string;
let base: MasterConfig;
let store: Store;
let client: FakeApiClient;
let settings: LiveSettings;
let service: SettingsService;
let end: AbortController;
let peer: () => Promise<object | Absence>;
let isSupported: boolean;
let audited: string[];

async function change(request: ChangeRequest) {
  const answer = await service.change(request, 'admin', (text) => audited.push(text));
  // Copies the Secrets into the store, because the fake API keeps its objects separately.
  for (const secret of client.all<Secret>(resources.secrets)) {
    const key = objectKey(resources.secrets, 'kube-system', secret.metadata!.name!);
    await store.transact({ compare: [], success: [{ type: 'put', key, value: Buffer.from(JSON.stringify(secret)) }] });
  }
  await settings.sync();
  return answer;
}
const set = (values: Record<string, string>, more: ChangeRequest = {}) => change({ set: values, ...more });

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-settings-'));
  base = {
    ...{ name: 'm1', clusterId: 'c', memberId: 1, members, dataDir: folder, serviceAccountKeyFile: '' },
    tls: { caFile: '', certFile: '', keyFile: '' },
    signing: { certFile: '', keyFile: '' },
    apiNames: ['old.example', 'localhost'],
    network: { podCidr: '10.128.0.0/16', serviceCidr: '10.96.0.0/16', nodeCidrMaskSize: 24, clusterDomain: 'x' },
    backup: { schedule: '12h', to: join(folder, 'backups'), keep: 3 },
  };
  ({ store } = createMemoryStore());
  [client, end, isSupported, audited] = [new FakeApiClient(), new AbortController(), true, []];
  peer = async () => ({ problems: [] });
  settings = new LiveSettings(base, logger);
  settings.follow(store, end.signal);
  service = new SettingsService({
    ...{ settings, store, client, logger },
    masters: () => members,
    ask: () => peer() as Promise<never>,
    isSupported: () => isSupported,
    pending: () => [],
  });
  const addresses = [{ type: 'InternalIP', address: '192.0.2.50' }];
  client.seed(resources.nodes, { metadata: { name: 'worker' }, status: { addresses } });
});
afterEach(() => {
  vi.useRealTimers();
  end.abort();
  rmSync(folder, { recursive: true });
});

test('a stored value overrides the file key by key, also for a stopped master, until it is unset', async () => {
  await set({ 'backup.keep': '30' });
  expect(settings.current).toEqual({ ...base, backup: { ...base.backup, keep: 30 } });
  expect(withLocalCopy(base)).toEqual(settings.current);
  expect(withLocalCopy({ ...base, clusterId: 'other' }).backup?.keep).toBe(3);
  await set({ 'backup.schedule': '' });
  expect(settings.current.backup).toBeUndefined();
  await change({ unset: ['backup.keep', 'backup.schedule'] });
  expect(settings.current).toEqual(base);
  expect(existsSync(settingsFiles(base).copy)).toBe(false);
});

test.each([
  ['pools', 'x', 'did you mean network.loadBalancerPools'],
  ['network.podCidr', '10.0.0.0/8', "set it in each master's master.json"],
  ['constructor', 'x', 'there is no setting'],
  ['backup.keep', '0', 'backup.keep is 0, but must be a whole number of at least 1'],
  ['backup.keep', '', 'must be a whole number'],
  ['backup.schedule', 'often', 'often'],
  ['backup.to', 'backups', 'neither an absolute path'],
  ['backup.to', '/dev/null/backups', 'm1: backup.to /dev/null/backups cannot be used'],
  ['backup.s3.ca', 'text', 'no certificate'],
  ['apiNames', 'a b', 'neither a host name'],
  ['apiNames', 'x'.repeat(40_000), 'characters long'],
  ['apiNames', 'worker', 'belongs to node worker'],
  ['network.nodeLoadBalancers', 'yes', 'true or false'],
  ['network.loadBalancerPools', '192.0.2.40-192.0.2.60', 'the address of node worker'],
  ['network.loadBalancerPools', '10.96.3.0/24', 'overlaps 10.96.0.0/16'],
  ['network.additionalPodCidrs', '10.144.0.0', 'must be a CIDR range'],
  ['network.additionalPodCidrs', '10.144.0.1/16', 'without host bits'],
  ['network.additionalPodCidrs', '10.144.0.0/25', 'one node needs a /24'],
  ['network.additionalPodCidrs', 'fd00::/48', 'no range of that IP family'],
  ['network.additionalPodCidrs', '10.128.0.0/12', 'overlaps the pod range 10.128.0.0/16'],
  ['network.additionalPodCidrs', '10.144.0.0/12,10.145.0.0/16', 'overlaps the pod range 10.144.0.0/12'],
  ['network.additionalPodCidrs', '10.96.0.0/12', 'overlaps the Service range'],
  ['network.additionalPodCidrs', '127.0.0.0/16', 'overlaps the reserved range'],
  ['network.additionalPodCidrs', '192.0.0.0/16', 'the address of master m1'],
  ['network.virtualAddress', '192.0.2.2', 'belongs to master m2'],
  ['network.bgp', '{"asn":1,"peers":[{"address":"192.0.2.9","asn":2}]}', 'needs network.loadBalancerPools'],
  ['network.bgp', '{"asn":1,"peers":[{"address":"192.0.2.9","asn":2,"prot":1}]}', 'there is no field'],
])('a bad value of %s rejects the whole request (%#)', async (key, value, message) => {
  await expect(set({ 'backup.compression': 'gzip', [key]: value })).rejects.toThrow(message);
  await settings.sync();
  expect(settings.revision).toBe(0);
});

test('an added pod range can be widened unless it overlaps a Service range, and removed only when no node uses it', async () => {
  const key = 'network.additionalPodCidrs';
  client.seed(serviceCidrs, { metadata: { name: 'more' }, spec: { cidrs: ['198.19.0.0/24'] } });
  await set({ [key]: '198.18.0.0/24' });
  client.seed(resources.nodes, { metadata: { name: 'late' }, spec: { podCIDR: '198.18.0.0/24' } });
  await expect(set({ [key]: '198.18.0.0/15' })).rejects.toThrow('overlaps 198.19.0.0/24');
  await set({ [key]: '198.18.0.0/16' });
  await expect(change({ unset: [key] })).rejects.toThrow('node late uses 198.18.0.0/24');
  await client.delete(resources.nodes, { name: 'late' });
  await change({ unset: [key] });
  expect(settings.current).toEqual(base);
});

test('a master that is too old or reports a problem blocks a change, but one that is down does not', async () => {
  const request = { 'backup.keep': '9' };
  peer = async () => 'too-old';
  await expect(set(request)).rejects.toThrow('m2 runs a version without cluster settings');
  peer = async () => ({ problems: ['no'] });
  await expect(set(request)).rejects.toThrow('m2: no');
  peer = async () => 'unreachable';
  isSupported = false;
  await expect(set(request)).rejects.toThrow('Start or remove m2');
  isSupported = true;
  expect(await set(request, { dryRun: true })).toMatchObject({ revision: 0, changed: ['backup.keep'] });
  expect(await set(request)).toMatchObject({ unchecked: ['m2'] });
  expect(settings.current.backup?.keep).toBe(9);
});

test('a change fails instead of overwriting another change that was stored while it was being checked', async () => {
  peer = async () => {
    peer = async () => ({ problems: [] });
    await set({ 'backup.keep': '5' });
    return peer();
  };
  await expect(set({ 'backup.compression': 'gzip' })).rejects.toThrow('another client changed');
  expect(settings.record.values).toEqual({ 'backup.keep': 5 });
});

test('a change that takes an address away from a Service needs --force', async () => {
  await set({ 'network.loadBalancerPools': '198.51.100.0/28' });
  client.seed(resources.services, {
    metadata: { namespace: 'shop', name: 'web', annotations: { [holderAnnotation]: 'worker' } },
    status: { loadBalancer: { ingress: [{ ip: '198.51.100.1' }] } },
  });
  const request = { 'network.loadBalancerPools': '203.0.113.0/28' };
  await expect(set(request)).rejects.toThrow('shop/web. Add --force');
  expect((await set(request, { force: true })).changed).toHaveLength(1);
});

test('a replaced API name is retired, and is no longer retired once it is used again', async () => {
  await set({ apiNames: 'New.Example' });
  expect(certificateNames(settings)).toMatchObject({ shared: ['new.example'], retired: ['old.example'] });
  await change({ unset: ['apiNames'] });
  expect(certificateNames(settings).retired).toEqual(['new.example']);
});

test('S3 credentials are tested before they are stored in a Secret, and appear in neither the settings nor the audit log', async () => {
  vi.useFakeTimers({ toFake: ['setInterval'] });
  settings.follow(store, end.signal);
  const s3 = new TestS3Server();
  await s3.listen();
  const file = (secret: string) => `AWS_ACCESS_KEY_ID=${s3.credentials.accessKeyId}\nAWS_SECRET_ACCESS_KEY=${secret}\n`;
  const { secretAccessKey } = s3.credentials;
  const bucket = { 'backup.to': 's3://bucket/x', 'backup.s3.endpoint': s3.endpoint, 'backup.s3.region': s3.region };
  await expect(set({ ...bucket, 'backup.s3.credentials': file('wrong') })).rejects.toThrow('SignatureDoesNotMatch');
  expect(client.all(resources.secrets)).toEqual([]);
  await set({ ...bucket, 'backup.s3.credentials': file(secretAccessKey) });
  await set({ 'backup.s3.credentials': file(secretAccessKey) });
  await s3.close();
  expect([client.all(resources.secrets).length, s3.objects.size]).toEqual([1, 0]);
  vi.advanceTimersByTime(10_000);
  const { credentialsFile } = settings.current.backup!.s3!;
  expect(readFileSync(credentialsFile!, 'utf8')).toBe(file(secretAccessKey));
  expect(statSync(credentialsFile!).mode & 0o777).toBe(0o600);
  expect(JSON.stringify([await service.describe(), settings.record, audited])).not.toContain(secretAccessKey);
  await change({ unset: [...Object.keys(bucket), 'backup.s3.credentials'] });
  expect([client.all(resources.secrets), existsSync(credentialsFile!)]).toEqual([[], false]);
});

test('a leader loop restarts only when its own settings change', async () => {
  const runs: { keep: number | undefined; signal: AbortSignal }[] = [];
  const loop = restartingLoop(settings, logger, {
    name: 'backup',
    select: ({ current }) => current.backup,
    create: ({ backup }) => [{ name: 'backup', start: ({ signal }) => void runs.push({ keep: backup?.keep, signal }) }],
  });
  await loop.start({ client, term: 1, signal: end.signal });
  await set({ apiNames: 'api.example' });
  await set({ 'backup.keep': '8' });
  expect(runs.map(({ keep, signal }) => [keep, signal.aborted])).toEqual([
    [3, true],
    [8, false],
  ]);
});

const startTrial = (fromLevel: number) =>
  client.seed(
    resources.configMaps,
    encodeTrial({ fromVersion: '0.2.0', fromLevel, startedAt: '', isFinalizing: false }),
  );

test('during a trial upgrade, a setting that the earlier version does not know can be unset but not set', async () => {
  await set({ 'backup.keep': '30' });
  startTrial(levels.compressedBatches);
  await expect(set({ 'backup.keep': '31' })).rejects.toThrow(/backup.keep is held back.*trimast upgrade --finalize/);
  await change({ unset: ['backup.keep'] });
  expect(settings.record.values).toEqual({});
});

test('during a trial upgrade, the settings that the earlier version knows still change', async () => {
  startTrial(levels.kubernetes137);
  await set({ 'backup.keep': '30' });
  expect(settings.record.values).toEqual({ 'backup.keep': 30 });
});
