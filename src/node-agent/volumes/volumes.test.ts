import {
  chmod,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Container, Volume } from '../../api/generated/types/core-v1.ts';
import type { PodObjects } from '../pod/env.ts';
import type { FieldContext } from '../pod/fields.ts';
import { testContainer, testPod } from '../testing/pods.ts';
import { writeAtomically } from './atomic-writer.ts';
import { mountPointsBelow } from './mounts.ts';
import { volumePayload } from './payload.ts';
import { createDiskStorage, hostsFile } from './pod-storage.ts';
import { descriptorPath, openInside, readInside } from './safe-open.ts';
import type { SeLinux } from './selinux/host.ts';
import { FakeMounter } from './testing/fake-mounter.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'volumes-test-'));
});
afterEach(async () => {
  await rm(folder, { recursive: true });
});

let config: Record<string, string> = {};
const objects: PodObjects = {
  configMap: (name) => (name === 'config' ? { data: config } : undefined),
  secret: (name) => (name === 'secret' ? { data: { key: Buffer.from('hush').toString('base64') } } : undefined),
};
beforeEach(() => {
  config = { a: '1', b: '2' };
});

function context(pod = testPod({}, { labels: { tier: 'x' } })): FieldContext {
  const allocatable = { cpu: '2', memory: '1Ki', ephemeralStorage: '1Ki' };
  return { pod, podIps: [], hostIp: '192.0.2.1', nodeName: 'node-1', allocatable };
}

function payload(volume: Omit<Volume, 'name'>): Record<string, string> {
  const files = volumePayload({ name: 'v', ...volume }, context(), objects) ?? new Map();
  return Object.fromEntries(
    [...files].map(([path, { data, mode }]) => [path, `${mode.toString(8)} ${Buffer.from(data)}`]),
  );
}

describe('volumePayload', () => {
  it('returns one file per key, or only those listed in items', () => {
    expect(payload({ configMap: { name: 'config' } })).toEqual({ a: '644 1', b: '644 2' });
    const items = [{ key: 'a', path: 'x/y', mode: 0o400 }];
    expect(payload({ configMap: { name: 'config', items, defaultMode: 0o600 } })).toEqual({ 'x/y': '400 1' });
    expect(payload({ secret: { secretName: 'secret', defaultMode: 0o600 } })).toEqual({ key: '600 hush' });
  });

  it('joins projected sources', () => {
    const downwardAPI = { items: [{ path: 'labels', fieldRef: { fieldPath: 'metadata.labels' } }] };
    const sources = [{ configMap: { name: 'config' } }, { secret: { name: 'secret' } }, { downwardAPI }];
    expect(payload({ projected: { sources } })).toEqual({
      a: '644 1',
      b: '644 2',
      key: '644 hush',
      labels: '644 tier="x"',
    });
  });

  it('names a missing ConfigMap or key in its error, and accepts a missing optional ConfigMap', () => {
    expect(() => payload({ configMap: { name: 'nope' } })).toThrow('configmap "nope" not found');
    const items = [{ key: 'nope', path: 'x' }];
    expect(() => payload({ configMap: { name: 'config', items } })).toThrow('non-existent key: nope');
    expect(payload({ configMap: { name: 'nope', optional: true } })).toEqual({});
  });

  it.each(['../x', '/x', 'a/../../x', '..data'])('refuses the path %s', (path) => {
    expect(() => payload({ configMap: { name: 'config', items: [{ key: 'a', path }] } })).toThrow(
      'not a valid path in a volume',
    );
  });
});

describe('writeAtomically', () => {
  const files = (entries: Record<string, string>) =>
    new Map(Object.entries(entries).map(([path, data]) => [path, { data: Buffer.from(data), mode: 0o640 }]));

  it('exposes files through symlinks, and updates them by replacing one link', async () => {
    expect(await writeAtomically(folder, files({ a: '1', 'd/e': '2' }))).toBe(true);
    const first = await readlink(join(folder, '..data'));
    expect(await readFile(join(folder, 'd/e'), 'utf8')).toBe('2');
    expect((await stat(join(folder, 'a'))).mode & 0o777).toBe(0o640);
    expect(await writeAtomically(folder, files({ a: '1', 'd/e': '2' }))).toBe(false);
    expect(await writeAtomically(folder, files({ a: '3', f: '4' }))).toBe(true);
    expect(await readFile(join(folder, 'a'), 'utf8')).toBe('3');
    const names = await readdir(folder);
    expect(names).not.toContain(first);
    expect(names.filter((name) => !name.startsWith('..')).sort()).toEqual(['a', 'f']);
    // As if the agent had exited after the rename, before updating the links.
    await rm(join(folder, 'f'));
    await symlink('..data/gone', join(folder, 'gone'));
    expect(await writeAtomically(folder, files({ a: '3', f: '4' }))).toBe(false);
    expect((await readdir(folder)).filter((name) => !name.startsWith('..')).sort()).toEqual(['a', 'f']);
  });
});

describe('openInside', () => {
  async function opened(path: string, create = false): Promise<string> {
    const handle = await openInside(folder, path, create);
    try {
      return await readlink(descriptorPath(handle));
    } finally {
      await handle.close();
    }
  }

  it('opens existing paths, and creates missing directories with the mode of the volume', async () => {
    await chmod(folder, 0o2777);
    expect(await opened('a/b', true)).toBe(join(folder, 'a/b'));
    expect((await stat(join(folder, 'a/b'))).mode & 0o7777).toBe(0o2777);
    await expect(opened('c')).rejects.toThrow('does not exist');
  });

  it('follows links within the volume and refuses those that lead out', async () => {
    await mkdir(join(folder, 'real'));
    await symlink('real', join(folder, 'inside'));
    await symlink('/etc', join(folder, 'out'));
    expect(await opened('inside/new', true)).toBe(join(folder, 'real/new'));
    await expect(opened('out/passwd')).rejects.toThrow('leads out of the volume');
    await expect(opened('out', true)).rejects.toThrow('leads out of the volume');
    await expect(opened('../x', true)).rejects.toThrow('must not contain ".."');
  });

  it('never escapes the volume while a pod keeps swapping a directory for a symlink', async () => {
    await mkdir(join(folder, 'volume/real'), { recursive: true });
    const volume = join(folder, 'volume');
    await writeFile(join(folder, 'secret'), 'of the host');
    let swapping = true;
    const swap = (async () => {
      while (swapping) {
        await symlink(folder, join(volume, 'next'));
        await rename(join(volume, 'next'), join(volume, 'trap'));
        await rm(join(volume, 'trap'));
        await mkdir(join(volume, 'trap'));
        await rm(join(volume, 'trap'), { recursive: true });
      }
    })();
    for (let i = 0; i < 300; i++)
      expect(await readInside(volume, 'trap/secret').catch(() => undefined)).toBeUndefined();
    swapping = false;
    await swap;
  });

  it('readInside reads regular files only', async () => {
    await writeFile(join(folder, 'vars'), "A='1'");
    await mkdir(join(folder, 'sub'));
    expect(await readInside(folder, 'vars')).toBe("A='1'");
    expect(await readInside(folder, 'nothing')).toBeUndefined();
    await expect(readInside(folder, 'sub')).rejects.toThrow('not a regular file');
  });
});

describe('mountPointsBelow', () => {
  it('lists the innermost first, and decodes escaped characters', () => {
    const info =
      '1 0 0:1 / / rw - ext4 a rw\n2 1 0:2 / /p/a\\040b rw - tmpfs t rw\n3 2 0:2 / /p/a\\040b/c rw - tmpfs t rw\n4 1 0:2 / /pp rw';
    expect(mountPointsBelow(info, '/p')).toEqual(['/p/a b/c', '/p/a b']);
  });
});

describe('DiskStorage', () => {
  const volumes: Volume[] = [
    { name: 'scratch', emptyDir: {} },
    { name: 'config', configMap: { name: 'config' } },
  ];
  const volumeMounts = [
    { name: 'scratch', mountPath: '/scratch', subPath: 'inner' },
    { name: 'config', mountPath: '/config' },
    { name: 'config', mountPath: '/a', subPath: 'a' },
  ];
  const container = testContainer('app', { volumeMounts });
  const pod = testPod({ volumes, containers: [container] });

  function storage(mounter = new FakeMounter()) {
    return createDiskStorage({
      root: join(folder, 'pods'),
      memoryRoot: join(folder, 'secrets'),
      logsRoot: join(folder, 'logs'),
      clusterDomain: 'cluster.local',
      mounter,
    });
  }

  it('keeps Secret volumes in memory, also across an agent restart, and removes them with the pod', async () => {
    const secret = { name: 'login', secret: { secretName: 'login' } };
    const mount = { name: 'login', mountPath: '/login' };
    const inner = { ...mount, mountPath: '/password', subPath: 'password' };
    const user = testContainer('app', { volumeMounts: [mount, inner] });
    const own = testPod({ volumes: [secret], containers: [user] });
    let password = 'one';
    const known = { ...objects, secret: () => ({ data: { password: Buffer.from(password).toString('base64') } }) };
    const mounter = new FakeMounter();
    const request = { pod: own, container: user, attempt: 0, env: [], podIps: [], hasRecursiveReadOnly: false };
    await storage(mounter).prepare(own, context(own), known);
    expect(mounter.mounted.get(join(folder, 'secrets'))).toContain('mode=0700');
    const disk = storage(mounter);
    const [whole, part] = await disk.mounts(request);
    const place = join(folder, 'secrets/uid-1/login');
    expect(whole!.hostPath).toBe(place);
    expect(await readFile(part!.hostPath, 'utf8')).toBe('one');
    password = 'two';
    await disk.prepare(own, context(own), known);
    expect(await readFile(join(place, 'password'), 'utf8')).toBe('two');
    await disk.remove(own.metadata);
    expect(await readdir(join(folder, 'secrets'))).toEqual([]);
    expect([...mounter.mounted.keys()]).toEqual([join(folder, 'secrets')]);
  });

  it('a memory-backed volume has its sizeLimit, capped by the memory limit of the pod', async () => {
    const mounter = new FakeMounter();
    const scratch = (name: string, sizeLimit?: string) => ({ name, emptyDir: { medium: 'Memory', sizeLimit } });
    const limited = testContainer('app', { resources: { limits: { memory: '50Mi' } } });
    const own = (name: string, containers: Container[], volumes: Volume[]) =>
      testPod({ containers, volumes }, { name, uid: name });
    for (const one of [
      own('limited', [limited], [scratch('all'), scratch('small', '1Mi'), scratch('huge', '1Gi')]),
      own('free', [testContainer('app')], [scratch('all')]),
    ])
      await storage(mounter).prepare(one, context(one), objects);
    const options = (pod: string, volume: string) => mounter.mounted.get(join(folder, 'pods', pod, 'volumes', volume));
    const mebibyte = 2 ** 20;
    expect(options('limited', 'all')).toBe(`mode=0777,size=${50 * mebibyte}`);
    expect(options('limited', 'small')).toBe(`mode=0777,size=${mebibyte}`);
    expect(options('limited', 'huge')).toBe(`mode=0777,size=${50 * mebibyte}`);
    expect(options('free', 'all')).toBe('mode=0777');
  });

  it('a subPath in a memory-backed emptyDir has the sticky bit', async () => {
    const container = testContainer('app', { volumeMounts: [{ name: 'v', mountPath: '/v', subPath: 'sub' }] });
    const volumes = [{ name: 'v', emptyDir: { medium: 'Memory' } }];
    const own = testPod({ containers: [container], volumes });
    const disk = storage(new FakeMounter());
    await disk.prepare(own, context(own), objects);
    const request = { pod: own, container, attempt: 0, env: [], podIps: [], hasRecursiveReadOnly: false };
    const [mount] = await disk.mounts(request);
    expect((await stat(mount!.hostPath)).mode & 0o7777).toBe(0o1777);
  });

  it('mounts huge pages of the size that the medium names or the pod requests', async () => {
    const mounted = async (medium: string, ...sizes: string[]) => {
      const limits = Object.fromEntries(sizes.map((size) => [`hugepages-${size}`, '2Gi']));
      const containers = [testContainer('app', { resources: { limits } })];
      const own = testPod({ containers, volumes: [{ name: 'v', emptyDir: { medium } }] });
      const mounter = new FakeMounter();
      await storage(mounter).prepare(own, context(own), objects);
      return [...mounter.mounted.values()].join();
    };
    expect(await mounted('HugePages', '2Mi')).toBe(`hugetlbfs nodev mode=0777 pagesize=${2 ** 21}`);
    expect(await mounted('HugePages-1Gi', '2Mi', '1024Mi')).toBe(`hugetlbfs nodev mode=0777 pagesize=${2 ** 30}`);
    await expect(mounted('HugePages', '2Mi', '1Gi')).rejects.toThrow('several page sizes');
    await expect(mounted('HugePages-1Gi', '2Mi')).rejects.toThrow('requests no such huge pages');
  });

  it("with SELinux, the pod's own files are relabeled and paths of the host are not", async () => {
    const volumes = [
      { name: 'scratch', emptyDir: {} },
      { name: 'config', configMap: { name: 'config' } },
      { name: 'host', hostPath: { path: folder } },
    ];
    const container = testContainer('app', {
      volumeMounts: volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
    });
    const own = testPod({ containers: [container], volumes });
    const relabeled = async (seLinux: SeLinux | undefined) => {
      const places = { root: join(folder, 'pods'), memoryRoot: join(folder, 'secrets'), logsRoot: folder };
      const disk = createDiskStorage({ ...places, clusterDomain: 'local', mounter: new FakeMounter(), seLinux });
      await disk.prepare(own, context(own), objects);
      const mounts = await disk.mounts({
        pod: own,
        container,
        attempt: 0,
        env: [],
        podIps: [],
        hasRecursiveReadOnly: false,
      });
      return mounts.filter((mount) => 'isRelabeled' in mount).map(({ containerPath }) => containerPath);
    };
    expect(await relabeled(undefined)).toEqual([]);
    expect(await relabeled({ fileContext: 'u:r:t:s0', storesLabels: async () => false })).toEqual([
      '/scratch',
      '/config',
      '/etc/hosts',
      '/dev/termination-log',
    ]);
  });

  it('rewrites in-memory volumes after a reboot', async () => {
    const token = {
      name: 'info',
      downwardAPI: { items: [{ path: 'name', fieldRef: { fieldPath: 'metadata.name' } }] },
    };
    const own = testPod({ volumes: [token] });
    await storage().prepare(own, context(own), objects);
    await rm(join(folder, 'secrets'), { recursive: true });
    const disk = storage();
    expect(await disk.hasVolumes(own)).toBe(false);
    await disk.prepare(own, context(own), objects);
    expect(await disk.written('uid-1', 'info', 'name')).toBe('web');
  });

  it('keeps a Secret volume on disk if an earlier release put it there', async () => {
    const secret = { name: 'login', secret: { secretName: 'login' } };
    const own = testPod({ volumes: [secret] });
    const place = join(folder, 'pods/uid-1/volumes/login');
    await mkdir(place, { recursive: true });
    await storage().prepare(own, context(own), { ...objects, secret: () => ({ data: { a: 'Yg==' } }) });
    expect(await readFile(join(place, 'a'), 'utf8')).toBe('b');
  });

  it("prepares volumes and mounts, applies a ConfigMap change, and removes the pod's files", async () => {
    const disk = storage();
    await disk.prepare(pod, context(pod), objects);
    const mounts = await disk.mounts({
      pod,
      container,
      attempt: 0,
      env: [],
      podIps: ['10.0.0.9'],
      hasRecursiveReadOnly: false,
    });
    expect(mounts.map(({ containerPath, readOnly }) => [containerPath, readOnly])).toEqual([
      ['/scratch', false],
      ['/config', true],
      ['/a', true],
      ['/etc/hosts', false],
      ['/dev/termination-log', false],
    ]);
    expect((await stat(mounts[0]!.hostPath)).mode & 0o777).toBe(0o777);
    expect(await readFile(mounts[2]!.hostPath, 'utf8')).toBe('1');
    config = { a: 'changed' };
    await disk.prepare(pod, context(pod), objects);
    expect(await readFile(join(mounts[1]!.hostPath, 'a'), 'utf8')).toBe('changed');
    expect(await disk.hasVolumes(pod)).toBe(true);
    await disk.removeVolumes('uid-1');
    expect(await disk.hasVolumes(pod)).toBe(false);
    await mkdir(disk.logDirectory(pod.metadata), { recursive: true });
    expect(await disk.list()).toEqual([{ namespace: 'default', name: 'web', uid: 'uid-1' }]);
    await disk.remove(pod.metadata);
    expect(await disk.list()).toEqual([]);
  });

  it('reads at most 4 KiB of a termination message', async () => {
    const disk = storage();
    await disk.prepare(pod, context(pod), objects);
    const mounts = await disk.mounts({ pod, container, attempt: 3, env: [], podIps: [], hasRecursiveReadOnly: false });
    await writeFile(mounts.at(-1)!.hostPath, 'x'.repeat(5000));
    expect(await disk.terminationMessage('uid-1', 'app', 3)).toBe('x'.repeat(4096));
    expect(await disk.terminationMessage('uid-1', 'app', 4)).toBe('');
  });

  it('refuses a volume of an unsupported kind', async () => {
    const odd = testPod({ volumes: [{ name: 'v', csi: { driver: 'x' } }] });
    await expect(storage().prepare(odd, context(odd), objects)).rejects.toThrow('volume "v" is of a kind');
  });
});

it('writes the hosts file with the names of the pod and its aliases', () => {
  const pod = testPod({ hostname: 'h', subdomain: 's', hostAliases: [{ ip: '192.0.2.9', hostnames: ['x', 'y'] }] });
  const text = hostsFile(pod, ['10.0.0.9'], 'cluster.local');
  expect(text).toContain('10.0.0.9\th.s.default.svc.cluster.local\th\n');
  expect(text).toContain('192.0.2.9\tx\ty\n');
});
