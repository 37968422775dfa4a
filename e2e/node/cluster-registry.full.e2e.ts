/** Tests the built-in image registry with common clients: skopeo, Docker, and containerd for pods. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startOwnEngine } from '../chaos/support/docker-engine.ts';
import { Cluster, type ClusterStatus, waitFor } from '../support/cluster.ts';
import { pathsBelow } from '../support/files.ts';
import { makeArchive } from '../support/program-image.ts';

const run = promisify(execFile);
const cluster = new Cluster();
const folder = mkdtempSync(join(tmpdir(), 'trimast-own-registry-'));
/** Docker looks here for the CA certificates of registries, in one subdirectory per registry. */
const dockerCertificates = '/etc/docker/certs.d';

let registry: { url: string; caFile: string; username: string; password: string };
let host: string;
let docker: Awaited<ReturnType<typeof startOwnEngine>> | undefined;

const skopeo = async (...args: string[]) => (await run('skopeo', args)).stdout;
const login = () => `${registry.username}:${registry.password}`;

const pod = (name: string, image: string, node?: string) =>
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'team' },
    spec: {
      ...(node && { nodeName: node }),
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 0,
      containers: [{ name: 'main', image, imagePullPolicy: 'Always', command: ['echo', 'pulled'] }],
    },
  });

async function hasEnded(name: string): Promise<void> {
  await waitFor(
    `pod ${name} to end`,
    async () => (await cluster.kubectl(`get pod -n team ${name} -o jsonpath={.status.phase}`)) === 'Succeeded',
    60_000,
  );
}

const registryOf = (worker: string, part: string) => join(cluster.dir, 'data', worker, 'registry', part);

/** Lists the files of the registry blobs that this worker stores. */
function blobsOf(worker: string): string[] {
  return pathsBelow(registryOf(worker, 'blobs')).filter((name) => /[0-9a-f]{64}$/.test(name));
}

beforeAll(async () => {
  await cluster.up('--masters', '3', '--workers', '2');
  ({ registry } = (await cluster.status()) as ClusterStatus & { registry: typeof registry });
  host = new URL(registry.url).host;
  copyFileSync(registry.caFile, join(folder, 'ca.crt'));
});

afterAll(async () => {
  await docker?.stop();
  if (host) rmSync(join(dockerCertificates, host), { recursive: true, force: true });
  await cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
});

test('an image pushed with skopeo runs in its own namespace without a pull secret, and is refused in another namespace', async () => {
  const image = `${host}/team/busybox:1`;
  const to = ['--insecure-policy', '--dest-cert-dir', folder, '--dest-creds', login()];
  await skopeo('copy', ...to, `oci-archive:${cluster.busyboxArchive}`, `docker://${image}`);
  await cluster.kubectl('apply -f -', pod('first', image));
  await hasEnded('first');
  expect(await cluster.kubectl('logs -n team first')).toBe('pulled\n');
  await cluster.kubectl('apply -f -', pod('stranger', image).replace('"namespace":"team"', '"namespace":"default"'));
  const why = 'get pod stranger -o jsonpath={.status.containerStatuses[0].state.waiting.message}';
  await waitFor('the stranger to be refused', async () => /403|denied|Forbidden/i.test(await cluster.kubectl(why)));
  await cluster.kubectl('delete pod stranger');
});

test('Docker pushes an image to the built-in registry and pulls it', async () => {
  docker = await startOwnEngine();
  const certificates = join(dockerCertificates, host);
  mkdirSync(certificates, { recursive: true });
  copyFileSync(registry.caFile, join(certificates, 'ca.crt'));
  const image = `${host}/team/by-docker:1`;
  const own = (...args: string[]) => run('docker', ['--host', docker!.host, '--config', folder, ...args]);
  const layer = join(folder, 'layer.tar');
  await run('tar', ['-cf', layer, '-C', folder, 'ca.crt']);
  await own('import', layer, image);
  await own('login', '--username', registry.username, '--password', registry.password, host);
  await own('push', image);
  await own('rmi', image);
  await own('pull', image);
});

test('image push accepts an OCI layout directory and an image from a node', async () => {
  const layout = join(folder, 'layout');
  await skopeo('copy', '--insecure-policy', `oci-archive:${cluster.busyboxArchive}`, `oci:${layout}:1`);
  await cluster.must('image', 'push', layout, 'team/pushed:1');
  await cluster.must('image', 'push', '--node', 'worker-2', 'trimast.local/busybox', 'taken:1', '-n', 'team');
  for (const [name, image] of [
    ['of-layout', 'pushed:1'],
    ['of-node', 'taken:1'],
  ]) {
    await cluster.kubectl('apply -f -', pod(name!, `${host}/team/${image}`));
    await hasEnded(name!);
  }
});

test('a push completes when the leader is killed midway', async () => {
  const data = join(folder, 'data');
  writeFileSync(data, randomBytes(100_000_000));
  const image = `${host}/team/large:1`;
  const pushing = cluster.trimast('image', 'push', makeArchive(folder, data, 'example.test/large:1'), 'team/large:1');
  // Waits until the upload has started on one of the nodes.
  const uploads = () => ['worker-1', 'worker-2'].flatMap((name) => readdirSync(registryOf(name, 'uploads')));
  await waitFor('the upload', async () => uploads().length > 0);
  await cluster.must('kill', 'leader');
  const { code, stdout, stderr } = await pushing;
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toContain(`--image=${image}`);
  expect(await cluster.must('image', 'where', image)).toContain('copies of each: 2.');
  await cluster.must('up');
});

test('an image stays available to clients and new pods when a node is killed', async () => {
  const image = `${host}/team/busybox:1`;
  await waitFor('both nodes to have all', async () => blobsOf('worker-1').length === blobsOf('worker-2').length);
  await cluster.must('kill', 'worker-1');
  const { Digest: digest } = JSON.parse(
    await skopeo('inspect', '--cert-dir', folder, '--creds', login(), `docker://${image}`),
  );
  const from = ['--insecure-policy', '--src-cert-dir', folder, '--src-creds', login()];
  await skopeo('copy', ...from, `docker://${image}`, `dir:${join(folder, 'copy')}`);
  await cluster.kubectl('apply -f -', pod('second', `${host}/team/busybox@${digest}`, 'worker-2'));
  await hasEnded('second');
  await cluster.must('up');
});

test('deleting images frees their disk space', async () => {
  const before = blobsOf('worker-2').length;
  expect(before).toBeGreaterThan(2);
  await cluster.kubectl('delete pods --all -n team');
  for (const name of ['busybox', 'by-docker', 'pushed', 'taken', 'large'])
    await skopeo('delete', '--cert-dir', folder, '--creds', login(), `docker://${host}/team/${name}:1`);
  await waitFor('the blobs to go', async () => blobsOf('worker-2').length === 0, 120_000);
  expect(existsSync(join(cluster.dir, 'data/worker-2/registry/uploads'))).toBe(true);
});
