import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { formatImage, inodeCount } from './file-system.ts';
import { makeImage } from './images.ts';

test.runIf(process.getuid?.() === 0)(
  'formatImage creates at least the requested inodes, and never fewer than the default',
  async () => {
    const folder = await mkdtemp(join(tmpdir(), 'trimast-format-'));
    onTestFinished(() => rm(folder, { recursive: true }));
    const image = join(folder, 'image');
    await makeImage(image, 600 * 2 ** 20);
    const formatted = (inodes?: number) => formatImage(image, inodes).then(() => inodeCount(image));
    const usual = await formatted();
    expect(usual).toBeLessThan(128_001);
    expect(await formatted(100)).toBe(usual);
    expect(await formatted(128_001)).toBeGreaterThanOrEqual(128_001);
  },
);
