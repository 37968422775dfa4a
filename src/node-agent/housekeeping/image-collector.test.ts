import { expect, it } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { FakeRuntime } from '../testing/fake-runtime.ts';
import { ImageCollector } from './image-collector.ts';

it('removes an image that has been unused for the maximum age, although the disk has space', async () => {
  const clock = new ManualClock(0);
  const ids = new Set(['used', 'unused']);
  const runtime = Object.assign(new FakeRuntime(() => clock.nowMs()), {
    listImages: async () => [...ids].map((id) => ({ id, tags: [], digests: [], sizeBytes: 1, pinned: false })),
    removeImage: async (id: string) => void ids.delete(id),
    imageFileSystem: async () => ({ path: '/no-such-folder', usedBytes: 0 }),
  });
  const collector = new ImageCollector({
    ...{ runtime, clock, logger: silentLogger, highPercent: 85, lowPercent: 80, maxAgeSeconds: 600 },
    used: () => new Set(['used']),
    wasPulled: () => true,
    onList: () => undefined,
  });
  const leftAfter = async (seconds: number) => {
    clock.advance(seconds * 1000);
    await collector.look();
    return collector.images.map(({ id }) => id).join();
  };
  expect([await leftAfter(0), await leftAfter(599), await leftAfter(1)]).toEqual([
    'used,unused',
    'used,unused',
    'used',
  ]);
});
