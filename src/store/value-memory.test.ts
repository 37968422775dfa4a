import { existsSync, mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { bytesOf, createValueSpace, ValueMemory, type ValueMemoryOptions, type ValueSpace } from './value-memory.ts';
import { Version } from './version.ts';

const dir = mkdtempSync(join(tmpdir(), 'values-'));
afterAll(() => rmSync(dir, { recursive: true }));

const onDisk = (options: Partial<ValueMemoryOptions> = {}): ValueSpace =>
  createValueSpace({
    dir,
    maxBytes: 0,
    slabBytes: 4_096,
    onDamaged: (error) => expect.unreachable(String(error)),
    onRefused: (error) => expect.unreachable(String(error)),
    ...options,
  });
const isOnDisk = ({ slab }: Version) => slab.place !== undefined;

const versionOf = (memory: ValueMemory, value: Uint8Array) => {
  const version = new Version('k', 1, 1, 1);
  memory.hold(version, value);
  return version;
};

it.each([
  ['in memory', undefined],
  ['on disk', onDisk()],
])('held and released values keep their bytes however often they are moved: %s', async (_where, options) => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.tuple(fc.oneof(fc.nat(40), fc.nat(20_000)), fc.nat(255), fc.nat()), { minLength: 1, maxLength: 300 }),
      async (steps) => {
        const memory = new ValueMemory(options);
        const held: { version: Version; length: number; fill: number; held: boolean }[] = [];
        for (const [length, fill, pick] of steps) {
          held.push({ version: versionOf(memory, Buffer.alloc(length, fill)), length, fill, held: true });
          const one = held[pick % held.length]!;
          if (pick % 3 > 0 && one.held) {
            memory.release(one.version);
            one.held = false;
          }
          if (pick % 7 === 0) memory.emptySparse();
          // Yields, so that slabs are written to the file while others are filled, read and emptied.
          if (options && pick % 16 === 0) await new Promise((resolve) => setImmediate(resolve));
        }
        if (options && held.length > 200)
          await vi.waitFor(() => expect(held.some(({ version }) => isOnDisk(version))).toBe(true));
        for (const { version, length, fill } of held)
          expect(Buffer.compare(version.value, Buffer.alloc(length, fill))).toBe(0);
        for (const one of held) if (one.held) memory.release(one.version);
        memory.emptySparse();
        expect(memory.allocatedBytes).toBeLessThanOrEqual(128 * 1024);
      },
    ),
    { numRuns: 50 },
  );
});

it('held values take less than twice their size in memory after most other values were released in scattered order', () => {
  const memory = new ValueMemory();
  const versions: Version[] = [];
  const count = 20_000;
  for (let i = 0; i < count; i++) {
    versions.push(versionOf(memory, Buffer.alloc(500, i)));
    // Releases nine of ten values in scattered order, so the rest are left among gaps.
    if (i >= 1_000 && i % 10 !== 0) {
      const gone = versions.splice((i * 7919) % versions.length, 1)[0]!;
      memory.release(gone);
    }
  }
  memory.emptySparse();
  const bytes = versions.length * 500;
  expect(memory.allocatedBytes).toBeLessThan(bytes / 0.6 + 128 * 1024);
  expect(versions.every((version) => version.value.length === 500)).toBe(true);
});

describe('a compaction that releases values from all slabs in turn', () => {
  /**
   * Releases nine of every ten values. Returns how many of the released values were moved first, and the bytes
   * allocated before the final step.
   */
  const compact = (count: number) => {
    const memory = new ValueMemory(onDisk({ maxBytes: 2 ** 30 }));
    const versions = Array.from({ length: count }, (_, number) => versionOf(memory, Buffer.alloc(200, number)));
    const firstSlabs = versions.map(({ slab }) => slab);
    for (let turn = 1; turn < 10; turn++) for (let at = turn; at < count; at += 10) memory.release(versions[at]!);
    const beforeEnd = memory.allocatedBytes;
    memory.emptySparse();
    const movedInVain = versions.filter(({ held, slab }, at) => !held && slab !== firstSlabs[at]).length;
    expect(versions.every(({ value }, number) => Buffer.alloc(200, number).equals(value))).toBe(true);
    expect(memory.allocatedBytes).toBeLessThan((count * 200) / 5);
    return { movedInVain, beforeEnd };
  };

  it('moves no value that it releases later', () => expect(compact(4_000).movedInVain).toBe(0));

  it('has freed most of the memory before its final step', () =>
    expect(compact(80_000).beforeEnd).toBeLessThan((80_000 * 200) / 4));
});

it('a value is the same array at every access until it is moved', () => {
  const memory = new ValueMemory();
  const version = versionOf(memory, Buffer.from('value'));
  expect(version.value).toBe(version.value);
  expect(versionOf(memory, Buffer.alloc(0)).value.length).toBe(0);
});

describe('with a file', () => {
  const fill = async (memory: ValueMemory, count = 100) => {
    const versions = Array.from({ length: count }, (_, number) => versionOf(memory, Buffer.alloc(200, number)));
    await vi.waitFor(() => expect(versions.filter(isOnDisk).length).toBeGreaterThan(count / 3));
    return versions;
  };
  /** The file is unlinked, so it is found through the open file descriptors. */
  const openFile = (folder: string) => {
    const fds = '/proc/self/fd';
    const found = readdirSync(fds).find(
      (fd) => existsSync(join(fds, fd)) && readlinkSync(join(fds, fd)).startsWith(`${folder}/values`),
    );
    return join(fds, found!);
  };

  it('keeps the latest values in memory, and leaves no file in the directory', async () => {
    const versions = await fill(new ValueMemory(onDisk({ maxBytes: 8_192 })));
    expect(versions.slice(-20).some(isOnDisk)).toBe(false);
    expect(readdirSync(dir)).toEqual([]);
  });

  it('writes many slabs per call if they are filled in one event loop turn', async () => {
    const space = onDisk();
    const writing = vi.spyOn(space.file, 'write');
    const memory = new ValueMemory(space);
    const versions = Array.from({ length: 2_000 }, (_, number) => versionOf(memory, Buffer.alloc(200, number)));
    await vi.waitFor(() => expect(versions.slice(0, -20).every(isOnDisk)).toBe(true), { timeout: 30_000 });
    // About a hundred slabs are written in fewer than ten calls, because the slabs that fill during one write are
    // batched into the next.
    expect(writing.mock.calls.length).toBeLessThan(10);
    expect(versions.every(({ value }, number) => Buffer.alloc(200, number).equals(value))).toBe(true);
  });

  it('a value that a caller retains is unaffected when its slab is spilled', async () => {
    const memory = new ValueMemory(onDisk());
    const first = versionOf(memory, Buffer.alloc(200, 'a'));
    const kept = first.value;
    await fill(memory, 500);
    expect(isOnDisk(first)).toBe(true);
    expect(Buffer.compare(kept, Buffer.alloc(200, 'a'))).toBe(0);
    expect(Buffer.compare(first.value, kept)).toBe(0);
  });

  it('caches a value read from disk until many other values have been read', async () => {
    const versions = (await fill(new ValueMemory(onDisk()), 4_000)).filter(isOnDisk);
    const [first] = versions;
    const value = first!.value;
    expect(first!.value).toBe(value);
    for (const version of versions) expect(version.value.length).toBe(200);
    expect(first!.value).not.toBe(value);
    expect(first!.value).toEqual(value);
    expect(versions.filter(({ view }) => view).length).toBeLessThan(1_500);
  });

  it('throws instead of returning a damaged value', async () => {
    const onDamaged = vi.fn();
    const own = mkdtempSync(join(dir, 'own-'));
    const versions = await fill(new ValueMemory(onDisk({ dir: own, onDamaged })));
    writeFileSync(openFile(own), Buffer.alloc(64 * 1_024, 1));
    rmSync(own, { recursive: true });
    expect(() => versions[0]!.value).toThrow(/its checksum is wrong/);
    expect(() => bytesOf(versions[0]!)).toThrow(/its checksum is wrong/);
    expect(onDamaged).toHaveBeenCalledTimes(2);
  });

  it("does not use the disk's reserved free space", async () => {
    const onRefused = vi.fn();
    const memory = new ValueMemory(onDisk({ keptFreeBytes: 2 ** 60, onRefused }));
    const versions = Array.from({ length: 100 }, (_, number) => versionOf(memory, Buffer.alloc(200, number)));
    await vi.waitFor(() => expect(String(onRefused.mock.calls)).toMatch(/MiB are free/));
    expect(versions.some(isOnDisk)).toBe(false);
  });

  it('keeps values in memory when they cannot be written', async () => {
    const onRefused = vi.fn();
    const missing = join(dir, 'not-there-yet');
    const memory = new ValueMemory(onDisk({ dir: missing, onRefused }));
    const versions = Array.from({ length: 100 }, (_, number) => versionOf(memory, Buffer.alloc(200, number)));
    await vi.waitFor(() => expect(onRefused).toHaveBeenCalledTimes(1));
    expect(versions.some(isOnDisk)).toBe(false);
    expect(versions.every(({ value }, number) => value[199] === number)).toBe(true);
  });
});
