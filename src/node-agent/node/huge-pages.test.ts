import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readHugePages } from './huge-pages.ts';
import { hollowMachine, isUserNamespace } from './machine.ts';
import { allocatableAmounts } from './node-object.ts';
import { reservedOf } from './reserved.ts';

it('offers huge pages as resources, and takes them out of the allocatable memory', async () => {
  const root = mkdtempSync(join(tmpdir(), 'huge-pages-test-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [name, pages] of Object.entries({ 'hugepages-2048kB': 512, 'hugepages-1048576kB': 0 })) {
    mkdirSync(join(root, name));
    writeFileSync(join(root, name, 'nr_hugepages'), `${pages}\n`);
  }
  const hugePages = await readHugePages(root);
  expect(hugePages.map(({ cgroupSize }) => cgroupSize)).toEqual(['1GB', '2MB']);
  const machine = { ...hollowMachine('n'), hugePages };
  const reserved = reservedOf(machine, { reservedSystemCPUs: '0-1', systemReserved: { cpu: '1' } }, {});
  expect(Object.fromEntries(allocatableAmounts({ ...machine, reserved }))).toMatchObject({
    cpu: 30_000,
    memory: 255 * 2 ** 30,
    'hugepages-2Mi': 2 ** 30,
    'hugepages-1Gi': 0,
  });
});

it('detects a user namespace from its UID map', () => {
  expect(['', '0          0 4294967295', '0 100000 65536'].map(isUserNamespace)).toEqual([false, false, true]);
});
