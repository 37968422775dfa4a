/** Cleanup for tests that mount. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Mounter } from '../volumes/mounts.ts';

const maxAttempts = 300;

/**
 * Unmounts everything below `folder`. It retries, because a server that was just stopped closes its files a moment
 * later.
 */
export async function unmountAll(mounter: Mounter, folder: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      for (const target of await mounter.below(folder)) await mounter.unmount(target);
      return;
    } catch (error) {
      if (attempt === maxAttempts) throw error;
      await delay(100);
    }
  }
}
