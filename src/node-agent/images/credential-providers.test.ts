import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { parseDuration, parseProviderConfig } from './credential-provider-config.ts';
import { readProviders } from './credential-providers.ts';

const clock = new ManualClock(0);
let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'credential-providers-'));
});
afterEach(() => rm(folder, { recursive: true }));

const config = `
apiVersion: kubelet.config.k8s.io/v1
kind: CredentialProviderConfig
providers:
- name: login
  apiVersion: credentialprovider.kubelet.k8s.io/v1
  matchImages: ["*.example", "r.example:5000/team"]
  defaultCacheDuration: 1m
  args: [--as, robot]
  env: [{ name: PASSWORD, value: secret }]
`;

/** Installs a provider script that records each request and then runs `answer`. */
async function install(answer: string): Promise<void> {
  const program = `#!/bin/sh\ncat >> ${folder}/asked; echo >> ${folder}/asked\n${answer}\n`;
  await writeFile(join(folder, 'login'), program);
  await chmod(join(folder, 'login'), 0o755);
  await writeFile(join(folder, 'config.yaml'), config);
}
const respond = (more: string) =>
  `echo '{"kind":"CredentialProviderResponse","apiVersion":"credentialprovider.kubelet.k8s.io/v1",${more}` +
  `"auth":{"r.example":{"username":"'$2'","password":"'$PASSWORD'"},"other.example":{"username":"x"}}}'`;
const start = () => readProviders({ config: join(folder, 'config.yaml'), binDir: folder }, clock, silentLogger);
const asked = async () => (await readFile(join(folder, 'asked'), 'utf8')).trim().split('\n');

it('runs the provider that matches the image, and caches its response for the cache duration', async () => {
  await install(respond('"cacheKeyType":"Registry",'));
  const providers = await start();
  const wanted = [{ auth: { username: 'robot', password: 'secret' } }];
  const both = await Promise.all([providers.credentials('r.example/app'), providers.credentials('r.example/app')]);
  expect(both).toEqual([wanted, wanted]);
  expect(await providers.credentials('r.example/other')).toEqual(wanted);
  expect(await providers.credentials('elsewhere.test/app')).toEqual([]);
  const request = {
    kind: 'CredentialProviderRequest',
    apiVersion: 'credentialprovider.kubelet.k8s.io/v1',
    image: 'r.example/app:latest',
  };
  expect((await asked()).map((line) => JSON.parse(line))).toEqual([request]);
  clock.advance(60_000);
  await providers.credentials('r.example/app');
  expect(await asked()).toHaveLength(2);
});

it('returns no credentials if the provider fails, is missing or prints an invalid response', async () => {
  await install('echo no login >&2; exit 1');
  expect(await (await start()).credentials('r.example/app')).toEqual([]);
  await install('echo hello');
  expect(await (await start()).credentials('r.example/app')).toEqual([]);
  await rm(join(folder, 'login'));
  expect(await (await start()).credentials('r.example/app')).toEqual([]);
});

it('the error for an invalid configuration names the invalid field', () => {
  expect(() => parseProviderConfig('providers: []')).toThrow('it has kind "" and apiVersion ""');
  expect(() => parseProviderConfig('kind: Pod')).toThrow('must be CredentialProviderConfig');
  expect(() => parseProviderConfig(config.replace('name: login', 'name: ../login'))).toThrow('providers[0].name');
  expect(() => parseProviderConfig(config.replace('1m', 'soon'))).toThrow('providers[0].defaultCacheDuration');
  expect(() => parseProviderConfig(config.replace('credentialprovider.kubelet.k8s.io/v1', 'v1'))).toThrow(
    'providers[0].apiVersion',
  );
});

it('parses Go durations, and rejects malformed and negative ones', () => {
  expect(['0', '1h30m', '1.5s', '10m0s', '100ms'].map(parseDuration)).toEqual([0, 5_400_000, 1_500, 600_000, 100]);
  expect(['', '5', '-1s', 'soon'].map(parseDuration)).toEqual([undefined, undefined, undefined, undefined]);
});
