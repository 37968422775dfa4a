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
  'volumes of NFS and iSCSI outlive their pods, servers that are away hold up nobody else, and limits hold',
  async () => {
    const { code, log } = await runInGuest(folder, join(import.meta.dirname, 'kernel'));
    expect(code, log).toBe(0);
  },
  MAX_MS,
);
