import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { refuseSealed, writeSeal } from './seal.ts';

test('refuseSealed refuses a volume exactly while it is sealed', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'trimast-seal-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const image = join(folder, 'image');
  await refuseSealed(image);
  await writeSeal(image, 'worker-2');
  await expect(refuseSealed(image)).rejects.toThrow('being moved to node "worker-2"');
  await writeSeal(image, undefined);
  await refuseSealed(image);
});
