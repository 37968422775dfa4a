/**
 * Tests NFS, iSCSI and cgroup v2 on an emulated kernel that supports them. It is slow, so it runs only with
 * TRIMAST_KERNEL_TESTS=1.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runInGuest } from './kernel/guest.ts';

const folder = process.env.TRIMAST_GUEST ?? '/var/cache/trimast-guest';
const MAX_MS = 2 * 60 * 60_000;

test.skipIf(process.env.TRIMAST_KERNEL_TESTS !== '1')(
  'NFS and iSCSI volumes outlive their pods, an unreachable server blocks no other pod, and limits are enforced',
  async () => {
    const { code, log } = await runInGuest(folder, join(import.meta.dirname, 'kernel'));
    expect(code, log).toBe(0);
  },
  MAX_MS,
);
