/**
 * Tests that nodes fetch images from each other, first with a registry that logs its requests, and then with that
 * registry down.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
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
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster, waitFor } from '../support/cluster.ts';
import { makeArchive } from '../support/program-image.ts';

const cluster = new Cluster();
const folder = mkdtempSync(join(tmpdir(), 'trimast-images-'));
let registry: ChildProcess | undefined;
/** The registry's standard output, which has a line for each request. */
let log = '';
let repository: string;

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '3');
  const { members } = await cluster.status();
  const at = `${members.find(({ kind }) => kind === 'lb')!.address}:5000`;
  const config = join(folder, 'registry.yml');
  const data = join(folder, 'data');
  writeFileSync(
    config,
    `version: 0.1\nstorage: { filesystem: { rootdirectory: '${data}' } }\nhttp: { addr: '${at}' }\n`,
  );
  registry = spawn('docker-registry', ['serve', config], { stdio: ['ignore', 'pipe', 'ignore'] });
  registry.stdout!.on('data', (data: Buffer) => {
    log += data;
  });
  await waitFor('the registry', async () => (await fetch(`http://${at}/v2/`)).status > 0);
  const hosts = join(cluster.dir, 'config/registries', at);
  mkdirSync(hosts, { recursive: true });
  writeFileSync(join(hosts, 'hosts.toml'), `server = "http://${at}"\n`);
  for (const tag of ['1', '2', '3', 'large']) {
    const own = join(folder, tag);
    mkdirSync(own);
    // The random bytes ensure that the images share no layer.
    writeFileSync(
      join(own, 'busybox'),
      Buffer.concat([readFileSync('/bin/busybox'), randomBytes(tag === 'large' ? 20_000_000 : 1_000_000)]),
      {
        mode: 0o755,
      },
    );
    repository = `${at}/demo/app`;
    const archive = makeArchive(own, join(own, 'busybox'), `${repository}:${tag}`);
    const options = ['--insecure-policy', '--dest-tls-verify=false'];
    execFileSync('skopeo', ['copy', ...options, `docker-archive:${archive}`, `docker://${repository}:${tag}`]);
  }
});
afterAll(async () => {
  registry?.kill();
  await cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
});

async function runsOn(worker: string, name: string, tag = '1'): Promise<void> {
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: {
      nodeName: worker,
      restartPolicy: 'Never',
      containers: [
        {
          name: 'main',
          image: `${repository}:${tag}`,
          imagePullPolicy: 'Always',
          command: ['/busybox', 'echo', 'runs'],
        },
      ],
    },
  };
  await cluster.kubectl('apply -f -', JSON.stringify(pod));
  await waitFor(
    `pod ${name} to end`,
    async () => (await cluster.kubectl(`get pod ${name} -o jsonpath={.status.phase}`)) === 'Succeeded',
    90_000,
  );
}

const fetched = () => log.split('\n').filter((line) => /"GET \/v2\/demo\/app\/(blobs|manifests)\//.test(line));

test('the first node pulls from the registry, and the second only resolves the tag there', async () => {
  await runsOn('worker-1', 'first');
  expect(fetched().length).toBeGreaterThanOrEqual(3);
  log = '';
  await runsOn('worker-2', 'second');
  expect(fetched()).toEqual([]);
  expect(log).toContain('"HEAD /v2/demo/app/manifests/1');
});

test('a corrupt layer is detected and fetched from another node', async () => {
  const held = join(cluster.dir, 'data/worker-1-containerd/io.containerd.content.v1.content/blobs/sha256');
  const pushed = readdirSync(join(folder, 'data/docker/registry/v2/repositories/demo/app/_layers/sha256'));
  for (const digest of pushed) {
    const file = join(held, digest);
    if (existsSync(file)) writeFileSync(file, Buffer.alloc(statSync(file).size));
  }
  log = '';
  await runsOn('worker-3', 'third');
  expect(fetched()).toEqual([]);
  expect(readFileSync(join(cluster.dir, 'logs/worker-1.log'), 'utf8')).toContain('is damaged');
});

test('"image prefetch" pulls an image onto the chosen node, and "image where" and "image list" show the image', async () => {
  const image = `${repository}:2`;
  await cluster.must('image', 'prefetch', image, '--nodes', 'worker-1');
  await waitFor('the node to tell', async () => {
    const { code, stdout } = await cluster.trimast('image', 'where', image);
    return code === 0 && /worker-1/.test(stdout) && !/worker-2/.test(stdout);
  });
  expect(await cluster.must('image', 'list')).toContain(image);
});

test('when the source node is killed during a transfer, the others fetch the rest elsewhere', async () => {
  await runsOn('worker-1', 'giver', 'large');
  const { members } = JSON.parse(readFileSync(join(cluster.dir, 'cluster.json'), 'utf8')) as {
    members: { name: string; namespace: string }[];
  };
  // Throttles the link, so that the transfer cannot finish before the kill.
  const slow = 'tc qdisc add dev eth0 root tbf rate 20mbit burst 100kb latency 50ms'.split(' ');
  const { namespace } = members.find(({ name }) => name === 'worker-1')!;
  execFileSync('ip', ['netns', 'exec', namespace, ...slow]);
  const others = Promise.all(['worker-2', 'worker-3'].map((worker) => runsOn(worker, `${worker}-large`, 'large')));
  const incoming = ['worker-2', 'worker-3'].map((worker) => join(cluster.dir, 'logs', `${worker}.log`));
  await new Promise((resolve) => setTimeout(resolve, 2_000));
  await cluster.must('kill', 'worker-1');
  await others;
  expect(incoming.map((file) => readFileSync(file, 'utf8')).join('')).toContain('trying another source');
  execFileSync('ip', ['netns', 'exec', namespace, 'tc', 'qdisc', 'del', 'dev', 'eth0', 'root']);
  await cluster.must('up');
});

test('a cached registry receives each request only once, even if all nodes pull the image at the same time', async () => {
  const registry = repository.slice(0, repository.indexOf('/'));
  const spec = { caches: [{ registry, server: `http://${registry}` }] };
  await cluster.kubectl(`patch imageregistry cluster --type merge -p ${JSON.stringify({ spec })}`);
  log = '';
  await Promise.all([1, 2, 3].map((number) => runsOn(`worker-${number}`, `cached-${number}`, '3')));
  const asked = log.match(/"[A-Z]+ \/v2\/demo\/app\/(blobs|manifests)\/[^ ]+/g) ?? [];
  expect(asked.length).toBeGreaterThanOrEqual(4);
  expect(asked.toSorted()).toEqual([...new Set(asked)].sort());
  await cluster.kubectl(`patch imageregistry cluster --type merge -p {"spec":{"caches":[]}}`);
});

test("when the registry is down, a pod uses the tag's last known digest and gets an event", async () => {
  const ended = once(registry!, 'exit');
  registry!.kill();
  await ended;
  await runsOn('worker-2', 'fifth', '2');
  await waitFor('an event', async () =>
    (await cluster.kubectl('get events --field-selector reason=RegistryUnavailable')).includes('pod/fifth'),
  );
});
