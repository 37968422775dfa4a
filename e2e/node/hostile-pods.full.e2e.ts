/** Runs abusive pods together on one worker. Each must be contained or refused, and the node must stay healthy. */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const folder = mkdtempSync(join(tmpdir(), 'trimast-hostile-'));
const variables = 10_000;
const limitMs = 120_000;

/** Returns a pod that runs a shell script. */
const pod = (name: string, script: string, container: object = {}, spec: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    terminationGracePeriodSeconds: 0,
    restartPolicy: 'Never',
    containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['sh', '-c', script], ...container }],
    ...spec,
  },
});
const little = { resources: { limits: { cpu: '200m', memory: '100Mi' } } };
const mount = (mountPath: string, more: object = {}) => ({ volumeMounts: [{ name: 'v', mountPath, ...more }] });
const hostile = [
  pod('escape', 'cat /v/shadow', mount('/v', { subPath: 'link' }), {
    volumes: [{ name: 'v', emptyDir: {} }],
    initContainers: [
      { name: 'plant', image: 'trimast.local/busybox', command: ['ln', '-s', '/etc', '/v/link'], ...mount('/v') },
    ],
  }),
  pod('flood', `exec yes ${'x'.repeat(1000)}`, little),
  pod('bomb', '(while true; do sleep infinity & done) 2>/dev/null; exec sleep infinity', little),
  // Writes a sparse file, because the other pods need the disk space.
  pod('verbose', `truncate -s ${2 ** 30} /dev/termination-log`),
  pod('crowded', 'env | grep -c ^MANY_', {
    env: Array.from({ length: variables }, (_, i) => ({ name: `MANY_${i}`, value: `value ${i}` })),
  }),
  pod('full', 'head -c 9000000 /dev/zero > /v/x || echo refused', mount('/v'), {
    volumes: [{ name: 'v', emptyDir: { medium: 'Memory', sizeLimit: '1Mi' } }],
  }),
  pod('nobody', 'id', { image: 'example.test/user:unknown' }),
  pod('perhaps-root', 'id', { image: 'example.test/user:unknown', securityContext: { runAsNonRoot: true } }),
  pod('number', 'id -u', { image: 'example.test/user:number' }),
];

/** Loads busybox as an image whose processes run as `user`. */
async function loadImage(tag: string, user: string): Promise<void> {
  const unpacked = join(folder, tag);
  execFileSync('skopeo', ['copy', '--insecure-policy', `oci-archive:${cluster.busyboxArchive}`, `dir:${unpacked}`]);
  const manifest = JSON.parse(readFileSync(join(unpacked, 'manifest.json'), 'utf8'));
  const config = JSON.parse(readFileSync(join(unpacked, manifest.config.digest.split(':')[1]), 'utf8'));
  const changed = JSON.stringify({ ...config, config: { ...config.config, User: user } });
  const digest = createHash('sha256').update(changed).digest('hex');
  writeFileSync(join(unpacked, digest), changed);
  Object.assign(manifest.config, { digest: `sha256:${digest}`, size: changed.length });
  writeFileSync(join(unpacked, 'manifest.json'), JSON.stringify(manifest));
  const archive = join(folder, `${tag}.tar`);
  const target = `docker-archive:${archive}:example.test/user:${tag}`;
  execFileSync('skopeo', ['copy', '--insecure-policy', `dir:${unpacked}`, target]);
  await cluster.must('image', 'load', archive);
}

const get = (name: string) => cluster.json<Pod>(`get pod ${name}`);
const events = (name: string) => cluster.kubectl(`get events --field-selector involvedObject.name=${name}`);
const ended = (name: string) =>
  waitFor(`${name} to end`, async () => (await get(name)).status?.containerStatuses?.[0]?.state?.terminated, limitMs);
const waits = (name: string) =>
  waitFor(
    `${name} to be refused`,
    async () => {
      const waiting = (await get(name)).status?.containerStatuses?.[0]?.state?.waiting;
      return /Error$/.test(waiting?.reason ?? '') && waiting;
    },
    limitMs,
  );

beforeAll(async () => {
  const settings = { podPidsLimit: 100, housekeeping: { containerLogMaxBytes: 1_000_000, containerLogMaxFiles: 3 } };
  writeFileSync(join(folder, 'agent.json'), JSON.stringify(settings));
  await cluster.up('--masters', '1', '--workers', '1', '--agent-config', join(folder, 'agent.json'));
  await loadImage('unknown', 'stranger');
  await loadImage('number', '12345');
  // Uses `create`, because the pod `crowded` is too large for the annotation that `apply` would add.
  await cluster.kubectl('create -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: hostile }));
});

afterAll(async () => {
  await cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
});

test('a subPath cannot escape its volume through a symlink', async () => {
  expect((await waits('escape')).message).toContain('leads out of the volume');
  await waitFor('the reason', async () => (await events('escape')).includes('leads out of the volume'), limitMs);
});

test('a 1 GiB termination message is truncated, and 10,000 environment variables are passed', async () => {
  expect(await ended('verbose')).toMatchObject({ exitCode: 0, message: '\0'.repeat(4096) });
  expect(await ended('crowded')).toMatchObject({ exitCode: 0 });
  expect(await cluster.kubectl('logs crowded')).toBe(`${variables}\n`);
});

test('a volume rejects writes beyond its size limit', async () => {
  expect(await ended('full')).toMatchObject({ exitCode: 0 });
  expect(await cluster.kubectl('logs full')).toContain('refused');
});

test('an image whose user name does not exist gets an error, and an image with a numeric user runs', async () => {
  expect((await waits('nobody')).message).toMatch(/user/);
  expect((await waits('perhaps-root')).message).toContain('non-numeric user (stranger)');
  await ended('number');
  expect(await cluster.kubectl('logs number')).toBe('12345\n');
});

test("a fork bomb stops at the pod's PID limit, with an event", async () => {
  await waitFor('the event', async () => (await events('bomb')).includes('and its limit is 100'), limitMs);
});

test('the log of a container that floods its output is rotated and stays readable', async () => {
  const { uid } = (await get('flood')).metadata!;
  const logs = join(cluster.dir, `data/worker-1/pod-logs/default_flood_${uid}/main`);
  const rotated = () => readdirSync(logs).filter((name) => name.startsWith('0.log.') && !name.endsWith('.tmp'));
  const oldest = await waitFor('a second file', async () => rotated()[0], limitMs);
  await waitFor('it to go', async () => !rotated().includes(oldest), limitMs);
  expect(rotated().length).toBeLessThanOrEqual(3);
  expect(await cluster.kubectl('logs flood --tail=1')).toMatch(/^x+\n?$/);
});

test('the node stays healthy and starts other pods despite the abusive pods', async () => {
  const node = await cluster.json<Node>('get node worker-1');
  const conditions = node.status!.conditions!.map(({ type, status }) => `${type}=${status}`);
  expect(conditions.sort()).toEqual(['DiskPressure=False', 'MemoryPressure=False', 'PIDPressure=False', 'Ready=True']);
  await cluster.kubectl('create -f -', JSON.stringify(pod('innocent', 'echo hello')));
  await ended('innocent');
});
