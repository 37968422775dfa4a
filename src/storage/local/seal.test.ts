import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { refuseSealed, writeSeal } from './seal.ts';

test('refuseSealed throws while a volume is sealed for a move, and not before or after', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'trimast-seal-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const image = join(folder, 'image');
  await refuseSealed(image);
  await writeSeal(image, 'worker-2');
  await expect(refuseSealed(image)).rejects.toThrow('being moved to node "worker-2"');
  await writeSeal(image, undefined);
  await refuseSealed(image);
});
