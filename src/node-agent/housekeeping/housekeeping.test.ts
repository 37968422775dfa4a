import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { RuntimeImage } from '../runtime/runtime.ts';
import { observation, testPod } from '../testing/pods.ts';
import { usedImages } from './housekeeping.ts';
import { bytesOver, imagesToRemove } from './image-collection.ts';
import { rotateLog } from './log-rotation.ts';
import { ProcessLimits } from './process-limits.ts';

const image = (id: string, more: Partial<RuntimeImage> = {}): RuntimeImage => ({
  id,
  tags: [`registry/${id}:1`],
  digests: [],
  sizeBytes: 10,
  pinned: false,
  ...more,
});

describe('imagesToRemove', () => {
  const input = {
    images: [image('old'), image('older'), image('used'), image('new'), image('pause', { pinned: true })],
    used: new Set(['registry/used:1']),
    lastUsedMs: new Map([
      ['old', 200],
      ['older', 100],
      ['used', 0],
      ['new', 950],
    ]),
    wasPulled: (_id: string): boolean => true,
    nowMs: 1_000,
    bytesToFree: 1_000,
    minAgeMs: 100,
  };
  const names = (more: Partial<typeof input>) => imagesToRemove({ ...input, ...more }).map(({ id }) => id);

  it('selects unused images, least recently used first, and no more than needed', () => {
    expect(names({})).toEqual(['older', 'old']);
    expect(names({ bytesToFree: 5 })).toEqual(['older']);
  });

  it('keeps images that the agent did not pull', () => {
    expect(names({ wasPulled: (id) => id !== 'older' })).toEqual(['old']);
  });

  it('keeps images that were built on this node', () => {
    expect(names({ images: [image('mine', { tags: ['trimast.local/mine:1'] })], lastUsedMs: new Map() })).toEqual([]);
  });

  it('bytesOver is 0 below the high threshold, and from there on the bytes above the low threshold', () => {
    expect(bytesOver({ capacityBytes: 100, availableBytes: 16 }, 85, 80)).toBe(0);
    expect(bytesOver({ capacityBytes: 100, availableBytes: 15 }, 85, 80)).toBe(5);
  });
});

it('usedImages includes the images of image volumes, under their normalized names', () => {
  const volumes = ['docker.io/data:1', 'data:2@sha256:00'].map((reference, at) => ({
    name: `v${at}`,
    image: { reference },
  }));
  const used = usedImages([{ pod: testPod({ volumes }), seen: observation() }]);
  expect([...used]).toEqual([
    'docker.io/library/app:1',
    'docker.io/library/data:1',
    'docker.io/library/data@sha256:00',
  ]);
});

it('ProcessLimits reports a pod once each time that the pod nears its process limit', async () => {
  const said: string[] = [];
  let current = 10;
  const limits = new ProcessLimits({
    cgroups: { processes: async () => ({ current, limit: 100 }) },
    pods: () => [testPod({})],
    onFull: (_pod, message) => said.push(message),
  });
  for (const now of [10, 95, 99, 20, 100]) {
    current = now;
    await limits.look();
  }
  expect(said.map((message) => Number(/\d+/.exec(message)))).toEqual([95, 100]);
});

describe('rotateLog', () => {
  let folder: string;
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'rotation-test-'));
  });
  afterEach(async () => {
    await rm(folder, { recursive: true });
  });
  const limits = { maxBytes: 10, maxFiles: 3 };
  const rotate = (nowMs: number, reopen = async () => writeFile(join(folder, '0.log'), '')) =>
    rotateLog(join(folder, '0.log'), limits, nowMs, reopen);

  it('does not rotate a small or missing log', async () => {
    expect(await rotate(0)).toBe(0);
    await writeFile(join(folder, '0.log'), 'small');
    expect(await rotate(0)).toBe(0);
  });

  it('deletes a rotated file that alone exceeds the total size limit', async () => {
    for (const [atMs, bytes] of [100, 20, 20].entries()) {
      await writeFile(join(folder, '0.log'), 'x'.repeat(bytes));
      expect(await rotate(atMs)).toBe(bytes);
    }
    expect((await readdir(folder)).sort()).toEqual([
      '0.log',
      '0.log.19700101-000000001.gz',
      '0.log.19700101-000000002',
    ]);
  });

  it('keeps at most maxFiles files, and compresses the older ones', async () => {
    for (let i = 1; i <= 4; i++) {
      await writeFile(join(folder, '0.log'), `run ${i} ..........`);
      await writeFile(join(folder, '1.log'), 'of the next attempt');
      expect(await rotate(i * 1_000)).toBe(16);
    }
    const names = (await readdir(folder)).sort();
    expect(names).toEqual(['0.log', '0.log.19700101-000003000.gz', '0.log.19700101-000004000', '1.log']);
    expect(await readFile(join(folder, '0.log.19700101-000004000'), 'utf8')).toContain('run 4');
    expect(gunzipSync(await readFile(join(folder, '0.log.19700101-000003000.gz'))).toString()).toContain('run 3');
  });

  it('neither compresses nor deletes a file that has not been sent, even beyond maxFiles', async () => {
    const unsent = new Set<string>();
    const kept = {
      isSent: async (path: string) => !unsent.has(path),
      mayDelete: async (path: string) => !unsent.has(path),
    };
    const write = async (): Promise<void> => writeFile(join(folder, '0.log'), 'a long line of output');
    for (let i = 1; i <= 4; i++) {
      await write();
      await rotateLog(join(folder, '0.log'), limits, i, write, kept);
      if (i === 2) unsent.add(join(folder, '0.log.19700101-000000002'));
    }
    expect((await readdir(folder)).sort()).toEqual([
      '0.log',
      '0.log.19700101-000000002',
      '0.log.19700101-000000003.gz',
      '0.log.19700101-000000004',
    ]);
  });

  it('keeps the new log if the runtime created it before failing', async () => {
    await writeFile(join(folder, '0.log'), 'a long line of output');
    const reopen = async (): Promise<void> => {
      await writeFile(join(folder, '0.log'), 'new');
      throw new Error('killed');
    };
    await expect(rotate(0, reopen)).rejects.toThrow('killed');
    expect(await readFile(join(folder, '0.log'), 'utf8')).toBe('new');
    expect(await readdir(folder)).toHaveLength(2);
  });

  it('reopens the log if a killed agent had already renamed it', async () => {
    await writeFile(join(folder, '0.log.19700101-000000001'), 'still written to');
    expect(await rotate(0)).toBe(0);
    expect(await readdir(folder)).toHaveLength(2);
  });

  it('renames the log back if the runtime fails to reopen it', async () => {
    await writeFile(join(folder, '0.log'), 'a long line of output');
    await expect(
      rotate(0, async () => {
        throw new Error('down');
      }),
    ).rejects.toThrow('down');
    expect(await readdir(folder)).toEqual(['0.log']);
  });
});
