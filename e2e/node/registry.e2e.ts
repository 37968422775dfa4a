/** Tests pulling images from a real registry, and loading archives with `trimast image load`. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const folder = mkdtempSync(join(tmpdir(), 'trimast-registry-'));
const registries: ChildProcess[] = [];
let address: string;
let privateAddress: string;
/** The htpasswd entry for robot:sesame. */
const passwords = 'robot:$2b$04$QeWFgqf5x.XRHDaiO1Byz.F2pU2csCvopYSqowuF0Pp4gBWInbl.6';

const pod = (name: string, image: string, more: object = {}) =>
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: {
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 0,
      containers: [{ name: 'main', image, imagePullPolicy: 'IfNotPresent', command: ['echo', 'pulled'] }],
      ...more,
    },
  });

const hasEnded = (name: string) =>
  waitFor(
    `pod ${name} to end`,
    async () => (await cluster.kubectl(`get pod ${name} -o jsonpath={.status.phase}`)) === 'Succeeded',
  );
const isRefused = (name: string) =>
  waitFor(`pod ${name} to be refused`, async () =>
    /(ErrImagePull|ImagePullBackOff) .*(401|authorization|denied|credentials)/i.test(
      await cluster.kubectl(
        `get pod ${name} -o jsonpath={.status.containerStatuses[0].state.waiting['reason','message']}`,
      ),
    ),
  );

/** Starts a plain HTTP registry, and writes the host configuration without which containerd would refuse it. */
async function startRegistry(at: string, more = ''): Promise<void> {
  const file = join(folder, `${at}.yml`);
  const storage = `storage: { filesystem: { rootdirectory: '${join(folder, at)}' } }`;
  writeFileSync(file, `version: 0.1\n${storage}\nhttp: { addr: '${at}' }\n${more}`);
  registries.push(spawn('docker-registry', ['serve', file], { stdio: 'ignore' }));
  await waitFor('the registry', async () => (await fetch(`http://${at}/v2/`)).status > 0);
  mkdirSync(join(cluster.dir, 'config', 'registries', at), { recursive: true });
  const hosts = `server = "http://${at}"\n[host."http://${at}"]\n`;
  writeFileSync(join(cluster.dir, 'config', 'registries', at, 'hosts.toml'), hosts);
}

function copyBusybox(to: string, ...more: string[]): void {
  const options = ['--dest-tls-verify=false', '--insecure-policy', ...more];
  execFileSync('skopeo', ['copy', ...options, `oci-archive:${cluster.busyboxArchive}`, `docker://${to}`]);
}

/** Configures the node's own credentials for the repositories under `node/`. */
function credentialProvider(): string {
  const api = 'kubelet.k8s.io/v1';
  const provider = {
    name: 'login',
    apiVersion: `credentialprovider.${api}`,
    matchImages: ['*.*.*.*:5001/node'],
    defaultCacheDuration: '1m',
  };
  const config = { kind: 'CredentialProviderConfig', apiVersion: 'kubelet.config.k8s.io/v1', providers: [provider] };
  writeFileSync(join(folder, 'providers.json'), JSON.stringify(config));
  const auth = { '*.*.*.*:5001': { username: 'robot', password: 'sesame' } };
  const answer = { kind: 'CredentialProviderResponse', apiVersion: provider.apiVersion, auth };
  writeFileSync(join(folder, 'login'), `#!/bin/sh\necho '${JSON.stringify(answer)}'\n`, { mode: 0o755 });
  const images = { imageCredentialProviderConfig: 'providers.json', imageCredentialProviderBinDir: '.' };
  writeFileSync(join(folder, 'agent.json'), JSON.stringify({ images }));
  return join(folder, 'agent.json');
}

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1', '--agent-config', credentialProvider());
  const { members } = await cluster.status();
  const host = members.find((member) => member.kind === 'lb')!.address;
  address = `${host}:5000`;
  privateAddress = `${host}:5001`;
  writeFileSync(join(folder, 'passwords'), passwords);
  await startRegistry(address);
  await startRegistry(privateAddress, `auth: { htpasswd: { realm: test, path: '${join(folder, 'passwords')}' } }\n`);
});

afterAll(async () => {
  for (const registry of registries) registry.kill();
  await cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
});

test('an image that only the registry has is pulled and runs', async () => {
  const image = `${address}/demo/busybox:1`;
  copyBusybox(image);
  await cluster.kubectl('apply -f -', pod('pulled', image));
  await hasEnded('pulled');
  expect(await cluster.kubectl('logs pulled')).toBe('pulled\n');
});

test('a private image needs a pull secret, which may be created after the pod or come from the service account', async () => {
  const image = `${privateAddress}/demo/busybox:1`;
  copyBusybox(image, '--dest-creds=robot:sesame');
  const imagePullSecrets = [{ name: 'login' }];
  await cluster.kubectl('apply -f -', pod('early', image, { imagePullSecrets }));
  await isRefused('early');
  const login = `--docker-server=${privateAddress} --docker-username=robot --docker-password=sesame`;
  await cluster.kubectl(`create secret docker-registry login ${login}`);
  await hasEnded('early');
  await cluster.kubectl('apply -f -', pod('stranger', image));
  await isRefused('stranger');
  await cluster.kubectl('create serviceaccount robot');
  await cluster.kubectl(`patch serviceaccount robot -p ${JSON.stringify({ imagePullSecrets })}`);
  await cluster.kubectl('apply -f -', pod('by-account', image, { serviceAccountName: 'robot' }));
  await hasEnded('by-account');
});

test("the node's credential provider authorizes a private image, also for an image volume", async () => {
  const image = `${privateAddress}/node/busybox:1`;
  copyBusybox(image, '--dest-creds=robot:sesame');
  const files = {
    containers: [
      {
        name: 'main',
        image: 'trimast.local/busybox',
        command: ['sh', '-c', '/files/bin/busybox echo of the volume; touch /files/x 2>&1 || cat /files/etc/passwd'],
        volumeMounts: [{ name: 'files', mountPath: '/files' }],
      },
    ],
    volumes: [{ name: 'files', image: { reference: image } }],
  };
  await cluster.kubectl('apply -f -', pod('of-files', 'none', files));
  await hasEnded('of-files');
  expect(await cluster.kubectl('logs of-files')).toMatch(/^of the volume\n.*Read-only file system\nroot:/s);
  await cluster.kubectl('apply -f -', pod('by-node', image));
  await hasEnded('by-node');
});

test('a pod with a nonexistent image waits in ErrImagePull or ImagePullBackOff, with the reason', async () => {
  await cluster.kubectl('apply -f -', pod('absent', `${address}/demo/none:1`));
  const reason = 'get pod absent -o jsonpath={.status.containerStatuses[0].state.waiting.reason}';
  await waitFor('the reason', async () => /ErrImagePull|ImagePullBackOff/.test(await cluster.kubectl(reason)));
  await waitFor('an event', async () =>
    (await cluster.kubectl('describe pod absent')).includes('Failed to pull image'),
  );
});

test('a pod runs an image that "image load" imported from an archive', async () => {
  const archive = join(folder, 'loaded.tar');
  execFileSync('skopeo', [
    'copy',
    '--insecure-policy',
    `oci-archive:${cluster.busyboxArchive}`,
    `docker-archive:${archive}:example.test/loaded:1`,
  ]);
  await cluster.must('image', 'load', archive);
  await cluster.kubectl('apply -f -', pod('loaded', 'example.test/loaded:1'));
  await waitFor(
    'the pod to end',
    async () => (await cluster.kubectl('get pod loaded -o jsonpath={.status.phase}')) === 'Succeeded',
  );
});

test('"image load" rejects a file that is not an archive, and names the file', async () => {
  const file = join(folder, 'no-archive.tar');
  writeFileSync(file, 'hello');
  const output = await cluster.trimast('image', 'load', file);
  expect(output.code).toBe(1);
  expect(output.stderr).toContain('no-archive.tar');
});
