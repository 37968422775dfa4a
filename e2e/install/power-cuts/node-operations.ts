/** Power cuts in what a node does: an image import, a pod start and the creation of a volume. */
import { createCipheriv } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { PersistentVolume } from '../../../src/api/generated/types/core-v1.ts';
import { resources } from '../../../src/api/types.ts';
import { writeImageArchive } from '../../support/image-archive.ts';
import { appears, type Cut, command, condition, contentOf, matching, type Steps } from './cut.ts';
import { checksumOf, fillOnce, type Lab } from './lab.ts';

const containerd = '/var/lib/trimast/containerd';
const content = `${containerd}/io.containerd.content.v1.content`;
const snapshots = `${containerd}/io.containerd.snapshotter.v1.overlayfs/snapshots`;
const agent = '/var/lib/trimast/agent';
const payloadBytes = 16 * 2 ** 20;

export async function importImage(lab: Lab, cut: Cut): Promise<void> {
  const { m1 } = lab;
  await lab.ensureCluster();
  const scratch = mkdtempSync(join(lab.shared, 'image-'));
  const [file, archive] = [join(scratch, 'payload'), join(scratch, 'image.tar')];
  const key = Buffer.alloc(16, cut.seed);
  const payload = createCipheriv('aes-128-ctr', key, key).update(Buffer.alloc(payloadBytes));
  writeFileSync(file, payload);
  const checksum = checksumOf(payload);
  const image = `example.test/seed-${cut.seed}:latest`;
  const links = Object.fromEntries(
    ['sh', 'cat', 'mv', 'sleep', 'sha256sum'].map((name) => [`/bin/${name}`, 'busybox']),
  );
  const layer = { programs: { '/bin/busybox': '/bin/busybox', '/payload': file }, links };
  await writeImageArchive(archive, scratch, layer, [{ reference: image, entrypoint: '/bin/sh' }]);

  const load = ['trimast', 'image', 'load', archive];
  const { isAfter } = await cut.interrupt(m1, () => command(m1, load), {
    'a blob is being written': appears(m1, `${content}/ingest/*/data`),
    'a blob is stored': appears(m1, `${content}/blobs/sha256/*`),
    'a snapshot exists': appears(m1, `${snapshots}/*`),
    'a file is unpacked': appears(m1, `${snapshots}/*/fs/payload`),
  });
  await lab.expectIntact();
  const listed = await m1.must('ctr', '-a', '/run/trimast/containerd.sock', '-n', 'k8s.io', 'images', 'list', '-q');
  const expectUsable = async () => expect(await lab.runPod('sha256sum </payload', { image })).toBe(checksum);
  // A pod may use the image as soon as the node has its name, even if the import was interrupted.
  const isOffered = isAfter || listed.includes(image);
  if (isOffered) await expectUsable();
  if (!isAfter) await m1.must(...load);
  if (!isOffered) await expectUsable();
  // The next cut must not damage the image either.
  lab.loaded = { image, checksum };
  rmSync(scratch, { recursive: true });
}

export async function startPod(lab: Lab, cut: Cut): Promise<void> {
  const { m1 } = lab;
  await lab.ensureCluster();
  const name = `pod-${cut.seed}`;
  const source = await lab.addObjects();
  const items = (path: string) => ({ name: source.name, items: [{ key: 'value', path }] });
  const data = { projected: { sources: [{ configMap: items('map') }, { secret: items('secret') }] } };
  await interruptPod(lab, cut, name, () => lab.createPod(name, 'cat /data/map /data/secret', { data }), {
    "the pod's directory exists": appears(m1, `${agent}/pods/*`),
    'an address is reserved': appears(m1, `${agent}/ipam/trimast/*.*.*.*`),
    "the network's result is stored": appears(m1, '/var/lib/cni/results/trimast*'),
    "the container's log exists": appears(m1, `/var/log/pods/default_${name}_*/main/*`),
  });
  await lab.expectIntact();
  expect(await lab.waitForNote(name)).toBe(source.value.repeat(2));
  await lab.deletePod(name);
}

export async function createVolume(lab: Lab, cut: Cut): Promise<void> {
  const { m1 } = lab;
  await lab.ensureCluster();
  const name = `volume-${cut.seed}`;
  const data = await lab.createClaim(name);
  const loopMounts = () => new Set(contentOf(m1, '/proc/1/mounts')?.match(/^\/dev\/loop\d+/gm)).size;
  const mountsBefore = loopMounts();
  // The volume is created for the claim's first pod.
  const written = await interruptPod(lab, cut, name, () => lab.createPod(name, fillOnce, { data }), {
    'the volume is being built': appears(m1, `${agent}/disk/{unfinished,volumes}/*`),
    'its image exists': appears(m1, `${agent}/disk/{unfinished,volumes}/*/image`),
    'the volume is complete': appears(m1, `${agent}/disk/volumes/*`),
    'the volume is mounted': () => loopMounts() > mountsBefore,
  });
  await lab.expectIntact();
  expect(await lab.waitForNote(name)).toEqual(written ?? expect.stringMatching(/^\w{64} /));
  // The interrupted attempt has left no second volume behind.
  const { items } = await lab.api((client) => client.list<PersistentVolume>(resources.persistentVolumes));
  expect(items.filter(({ spec }) => spec?.claimRef?.name === name)).toHaveLength(1);
  expect(matching(m1, `${agent}/disk/{unfinished,volumes}/*`)).toHaveLength(items.length);
  await lab.deletePod(name);
}

/**
 * Cuts the power between the acknowledged creation of a pod and its first note. Returns the note if the pod had already
 * written it.
 */
async function interruptPod(
  lab: Lab,
  cut: Cut,
  name: string,
  create: () => Promise<unknown>,
  steps: Steps,
): Promise<string | undefined> {
  let note: string | undefined;
  const hasRun = () => {
    note = lab.noteOf(name);
    return note !== undefined;
  };
  await cut.interrupt(lab.m1, () => create().then(() => condition(lab.m1, hasRun)), steps);
  return note;
}
