/** The repair of images after a power cut, against a private containerd. The damage is made by hand. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { type Logger, silentLogger } from '../../src/lib/logger.ts';
import { writeTar } from '../../src/node-agent/images/tar-writer.ts';
import { type ContainerdRuntime, createCriRuntime } from '../../src/node-agent/runtime/cri/cri-runtime.ts';
import { createImageMounts } from '../../src/node-agent/runtime/cri/image-mounts.ts';
import type { ContainerSpec, SandboxSpec } from '../../src/node-agent/runtime/runtime.ts';
import { Registry } from '../install/power-cuts/registry.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-image-repair-'));
const [disk, socket, volume] = [join(folder, 'disk'), join(folder, 'containerd.sock'), join(folder, 'volume')];
const marker = join(folder, 'unsynced-pulls.json');
const fileBytes = 2 ** 20;
const patience = { timeout: 30_000 };
const registry = new Registry();
let containerd: ChildProcess | undefined;
let runtime: ContainerdRuntime;

const run = (program: string, ...args: string[]) => execFileSync(program, args, { encoding: 'utf8' });
const ctr = (...args: string[]) => run('ctr', '-a', socket, '-n', 'k8s.io', ...args);
const loseBlob = (digest: string) =>
  rmSync(join(disk, 'io.containerd.content.v1.content/blobs', digest.replace(':', '/')));

function restartAgent(logger = silentLogger): void {
  runtime?.close();
  runtime = createCriRuntime(socket, logger, marker);
}

beforeAll(async () => {
  for (const path of [disk, volume]) mkdirSync(path);
  run('mount', '-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', disk);
  const config = `version = 2
root = "${disk}"
state = "${folder}/state"
disabled_plugins = ["io.containerd.internal.v1.opt"]
grpc.address = "${socket}"
[plugins."io.containerd.grpc.v1.cri".cni]
conf_dir = "${folder}/cni"
`;
  writeFileSync(join(folder, 'config.toml'), config);
  containerd = spawn('containerd', ['--config', join(folder, 'config.toml')], { stdio: 'ignore' });
  await once(registry.server.listen(0, '127.0.0.1'), 'listening');
  restartAgent();
  await vi.waitFor(() => runtime.listImages(), patience);
});

afterEach(() => rmSync(join(disk, 'filler'), { force: true }));

afterAll(async () => {
  runtime?.close();
  registry.server.close().closeAllConnections();
  if (containerd?.kill()) await once(containerd, 'exit');
  run('umount', disk);
  rmSync(folder, { recursive: true });
});

/** Pulls a new image of two layers, each with one file. */
async function pulledImage(tag: string) {
  const sinceMs = Date.now();
  const files = ['lower', 'upper'].map((layer) => ({ name: `${tag}-${layer}`, data: randomBytes(fileBytes) }));
  const tars = files.map((file) => writeTar([{ kind: 'file', ...file }]));
  const blobs = registry.add(tag, tars);
  const name = `127.0.0.1:${(registry.server.address() as AddressInfo).port}/app:${tag}`;
  const pull = async () => {
    await runtime.pullImage(name, undefined, new AbortController().signal);
    await expect.poll(() => existsSync(marker), patience).toBe(false);
  };
  const layers = (): string[] => ctr('snapshots', 'list').match(/^sha256:\w+/gm) ?? [];
  const before = layers();
  await pull();
  const added = layers().filter((layer) => !before.includes(layer));
  const top = added.find((layer) => JSON.parse(ctr('snapshots', 'info', layer)).Parent)!;
  const [lowerFile, upperFile] = files.map((file) => globSync(`${disk}/*.overlayfs/snapshots/*/fs/${file.name}`)[0]!);
  return {
    ...blobs,
    tars,
    name,
    top,
    lowerFile: lowerFile!,
    upperFile: upperFile!,
    pull,
    manifest: ctr('images', 'list', `name==${name}`).match(/sha256:\w+/)![0],
    /** Leaves the marker that an agent finds after a cut during this pull. */
    reboot(logger?: Logger) {
      writeFileSync(marker, JSON.stringify({ boot: 'an earlier boot', sinceMs }));
      restartAgent(logger);
    },
    addStoppedContainer: () => ctr('snapshots', 'prepare', `container-${tag}`, top),
    async expectIntact() {
      await runtime.mountImage(name, volume);
      try {
        // The repair must have ended before the mount, so it cannot change the volume any more.
        await runtime.imageStatus(name);
        for (const file of files) expect(readFileSync(join(volume, file.name)).equals(file.data)).toBe(true);
      } finally {
        run('umount', volume);
      }
    },
  };
}

/** The image is checked before the rest of the request is read. */
const createContainer = (image: string) =>
  runtime.createContainer('sandbox', { imageId: image, image } as ContainerSpec, {} as SandboxSpec);

test('an image volume is mounted only after the repair', async () => {
  const image = await pulledImage('volume');
  writeFileSync(image.upperFile, '');
  image.reboot();
  await image.expectIntact();
});

test('an image that lost a layer and its blob is missing, so that it is pulled again', async () => {
  const [other, image] = [await pulledImage('other'), await pulledImage('blob')];
  loseBlob(image.layers[1]!);
  writeFileSync(image.upperFile, '');
  // This image is older than the marker and fully unpacked, so it needs no blob.
  loseBlob(other.layers[1]!);
  image.reboot();
  expect(await runtime.imageStatus(image.name)).toBeUndefined();
  await image.pull();
  await image.expectIntact();
  await other.expectIntact();
});

test('an image that cannot be repaired on a full disk is refused by name, and repaired once there is room', async () => {
  const [other, image] = [await pulledImage('usable'), await pulledImage('full')];
  writeFileSync(image.upperFile, '');
  expect(() => writeFileSync(join(disk, 'filler'), Buffer.alloc(64 * 2 ** 20))).toThrow('ENOSPC');
  run('truncate', '-s', `-${fileBytes / 2}`, join(disk, 'filler'));
  image.reboot();
  await expect(createContainer(image.name)).rejects.toThrow(new RegExp(`${image.name}.*no space left`));
  // The repair has not used up the rest of the disk.
  await expect(createContainer(image.name)).rejects.toThrow('the check needs');
  await other.expectIntact();
  rmSync(join(disk, 'filler'));
  restartAgent();
  await image.expectIntact();
});

test.for([
  ['files', (file: string) => dirname(file)],
  ['snapshot', (file: string) => dirname(dirname(file))],
] as const)("a layer's lost %s directory is restored below a stopped container", async ([tag, directoryOf]) => {
  const image = await pulledImage(tag);
  image.addStoppedContainer();
  for (const file of [image.lowerFile, image.upperFile]) rmSync(directoryOf(file), { recursive: true });
  image.reboot();
  await image.expectIntact();
  expect(ctr('snapshots', 'list')).toContain(`container-${tag}`);
});

test.for([
  ['config', 'lease'],
  ['manifest', 'lease'],
  ['config', 'container'],
  ['manifest', 'container'],
] as const)('with the %s lost, a pull does not reuse a damaged layer that a %s holds', async ([blob, holder]) => {
  const image = await pulledImage(`${blob}-${holder}`);
  // This label has the effect of a lease.
  if (holder === 'lease') ctr('snapshots', 'label', image.top, 'containerd.io/gc.root=test');
  else image.addStoppedContainer();
  loseBlob(image[blob]);
  writeFileSync(image.upperFile, '');
  image.reboot();
  expect(await runtime.imageStatus(image.name)).toBeUndefined();
  // Deleting a lease runs the garbage collection. A pull does not fetch the blob of a layer that is unpacked.
  ctr('leases', 'create', '--id', 'collect');
  ctr('leases', 'delete', '--sync', 'collect');
  await image.pull();
  await image.expectIntact();
});

test("a stopped container's files are kept when the layer below them cannot be restored", async () => {
  const image = await pulledImage('kept');
  image.addStoppedContainer();
  loseBlob(image.layers[1]!);
  writeFileSync(image.upperFile, '');
  image.reboot();
  await expect(createContainer(image.name)).rejects.toThrow(new RegExp(`${image.name}.*container-kept`));
  ctr('snapshots', 'remove', 'container-kept');
  expect(await runtime.imageStatus(image.name)).toBeUndefined();
  await image.pull();
  await image.expectIntact();
});

test('the files of a mounted layer are not exchanged', async () => {
  const image = await pulledImage('mounted');
  writeFileSync(image.upperFile, '');
  await createImageMounts(socket)(image.name, volume);
  try {
    image.reboot();
    await expect(createContainer(image.name)).rejects.toThrow('is mounted');
    expect(readFileSync(image.upperFile)).toHaveLength(0);
  } finally {
    run('umount', volume);
  }
  await image.expectIntact();
});

test('an image whose blobs containerd has discarded stays usable', async () => {
  const image = await pulledImage('discarded');
  ctr('content', 'remove', ...image.layers);
  image.reboot();
  await image.expectIntact();
});

test('a layer whose blob is lost is not trusted because another image compresses it differently', async () => {
  const image = await pulledImage('packed');
  registry.add('stored', image.tars, 0);
  const other = image.name.replace(':packed', ':stored');
  await runtime.pullImage(other, undefined, new AbortController().signal);
  await expect.poll(() => existsSync(marker), patience).toBe(false);
  loseBlob(image.layers[1]!);
  writeFileSync(image.upperFile, '');
  image.reboot();
  for (const name of [image.name, other]) expect(await runtime.imageStatus(name)).toBeUndefined();
});

test('an image that is imported during the repair stays', async () => {
  const image = await pulledImage('imported');
  const archive = join(folder, 'image.tar');
  ctr('images', 'export', archive, image.name);
  loseBlob(image.config);
  const importer = pathToFileURL(join(import.meta.dirname, '../../src/node-agent/images/import-image.ts'));
  const script = `await (await import('${importer}')).importImage(...${JSON.stringify([socket, archive])})`;
  let imported: Promise<unknown[]> | undefined;
  // Holds the repair just before it deletes the image, until the import has finished or waits for the lock.
  const warn = (_fields: unknown, message: string) => {
    if (imported || !message.startsWith('removing an image')) return;
    const child = spawn(process.execPath, ['--input-type=module', '--eval', script], { stdio: 'inherit' });
    imported = once(child, 'exit');
    const isWaiting = new RegExp(`-> FLOCK .*:${statSync(folder).ino} `);
    const hasExited = () => readFileSync(`/proc/${child.pid}/stat`, 'utf8').includes(') Z ');
    while (!hasExited() && !isWaiting.test(readFileSync('/proc/locks', 'utf8'))) run('sleep', '0.05');
  };
  image.reboot(Object.assign(Object.create(silentLogger), { warn }));
  await runtime.imageStatus(image.name);
  expect(await imported).toEqual([0, null]);
  expect(await runtime.imageStatus(image.name)).toBeDefined();
  expect(ctr('content', 'list', '--quiet')).toContain(image.config);
  await image.expectIntact();
});

test('the repair frees what an interrupted repair has left', async () => {
  const image = await pulledImage('interrupted');
  ctr('leases', 'create', '--id', 'trimast-repair');
  image.reboot();
  await image.expectIntact();
  expect(ctr('leases', 'list')).not.toContain('trimast-repair');
});
