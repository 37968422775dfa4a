import { describe, expect, test } from 'vitest';
import { type CopyLimits, type CopySteps, copyWithinPause } from './bounded-copy.ts';
import { MissedWritesError } from './changed-chunks.ts';
import { PauseError } from './freeze.ts';

const maxPauseMs = 5_000;

/** A volume of numbered blocks, whose writer writes at every step unless the volume is frozen. */
class FakeDisk {
  readonly image = Array.from({ length: 16 }, () => 0);
  copy: number[] = [];
  /** The image when it was last frozen. */
  moment: number[] | undefined;
  readonly calls: string[] = [];
  readonly frozenCalls: string[] = [];
  isFrozen = false;
  isTracking = false;
  canTrack = true;
  /** Simulates another process that thaws the volume. */
  ignoresFreeze = false;
  losesWrites = false;
  failingCall = -1;
  readonly durationsMs: Record<string, number> = {};
  #nowMs = 0;
  #writes = 0;
  readonly #changed = new Set<number>();

  readonly steps: CopySteps = {
    nowMs: () => this.#nowMs,
    flush: () => this.#step('flush'),
    writtenSectors: () => this.#step('count').then(() => this.#writes),
    syncCopy: () => this.#step('syncCopy'),
    reflink: () => this.#copyAll('reflink'),
    copyAll: () => this.#copyAll('copyAll'),
    copyRanges: async (ranges) => {
      for (const { offset } of ranges) this.copy[offset] = this.image[offset]!;
      await this.#step('copyRanges');
    },
    whileFrozen: async (limitMs, work) => {
      await this.#step('freeze');
      const startMs = this.#nowMs;
      [this.isFrozen, this.moment] = [true, [...this.image]];
      await work(new AbortController().signal).finally(() => {
        this.isFrozen = false;
      });
      await this.#step('thaw');
      if (this.#nowMs - startMs > limitMs) throw new PauseError('late');
    },
    track: async () => {
      await this.#step('track');
      if (!this.canTrack) return undefined;
      this.isTracking = true;
      this.#changed.clear();
      return {
        take: () => {
          const ranges = [...this.#changed].map((offset) => ({ offset, length: 1 }));
          this.#changed.clear();
          return this.losesWrites ? [] : ranges;
        },
        requireComplete: async () => {
          await this.#step('requireComplete');
          if (this.losesWrites) throw new MissedWritesError('writes were missed');
        },
        stop: async () => {
          this.isTracking = false;
        },
      };
    },
  };

  run(limits: Partial<CopyLimits> = {}): Promise<boolean> {
    const around: CopyLimits['around'] = (take) =>
      this.#step('pre')
        .then(take)
        .then(() => this.#step('post'));
    return copyWithinPause(this.steps, {
      maxPauseMs,
      canReflink: false,
      hasRoomForCopy: () => false,
      around,
      ...limits,
    });
  }

  async #copyAll(name: string): Promise<void> {
    this.copy = [...this.image];
    await this.#step(name);
  }

  async #step(name: string): Promise<void> {
    this.#nowMs += this.durationsMs[name] ?? 1;
    if (this.isFrozen) this.frozenCalls.push(name);
    if (!this.isFrozen || this.ignoresFreeze) {
      const block = (++this.#writes * 7) % this.image.length;
      this.image[block] = this.#writes;
      this.#changed.add(block);
    }
    if (this.calls.push(name) - 1 === this.failingCall) throw new Error(`${name} failed`);
  }
}

describe.each([
  { way: 'a reflink', canReflink: true, canTrack: true },
  { way: 'tracked writes', canReflink: false, canTrack: true },
  { way: 'a whole copy', canReflink: false, canTrack: false },
])('with $way', ({ canReflink, canTrack }) => {
  const newDisk = (settings: Partial<FakeDisk> = {}) => Object.assign(new FakeDisk(), { canTrack }, settings);

  test('the copy equals the image at the freeze, which happens between the hooks', async () => {
    const disk = newDisk();
    expect(await disk.run({ canReflink })).toBe(canReflink);
    expect(disk.copy).toEqual(disk.moment);
    expect(disk.calls.filter((name) => /^(pre|freeze|post)$/.test(name))).toEqual(['pre', 'freeze', 'post']);
  });

  test('a failure of any step fails the copy, and leaves the volume thawed and untracked', async () => {
    const good = newDisk();
    await good.run({ canReflink });
    for (const [failingCall, name] of good.calls.entries()) {
      const disk = newDisk({ failingCall });
      await expect(disk.run({ canReflink })).rejects.toThrow(`${name} failed`);
      expect(disk).toMatchObject({ isFrozen: false, isTracking: false });
    }
  });

  test('a write during the freeze fails the copy', async () => {
    await expect(newDisk({ ignoresFreeze: true }).run({ canReflink })).rejects.toThrow('should have been frozen');
  });
});

test('only changes are copied under the freeze, however long the whole copy takes', async () => {
  const disk = new FakeDisk();
  disk.durationsMs.copyAll = 3_600_000;
  await disk.run();
  expect(disk.frozenCalls).toEqual(['count', 'copyRanges', 'requireComplete', 'count']);
});

test.each([
  { slow: 'copyRanges', canTrack: true },
  { slow: 'flush', canTrack: true },
  { slow: 'copyAll', canTrack: false },
])('a volume is not frozen if a trial run of $slow is too slow', async ({ slow, canTrack }) => {
  const disk = Object.assign(new FakeDisk(), { canTrack });
  disk.durationsMs[slow] = maxPauseMs;
  await expect(disk.run()).rejects.toThrow(PauseError);
  expect(disk.calls).not.toContain('freeze');
  await disk.run({ maxPauseMs: 4 * maxPauseMs });
  expect(disk.copy).toEqual(disk.moment);
});

test('a reflink that is too slow falls back to a copy only if there is space', async () => {
  const disk = new FakeDisk();
  disk.durationsMs.reflink = 2 * maxPauseMs;
  await expect(disk.run({ canReflink: true })).rejects.toThrow(PauseError);
  expect(await disk.run({ canReflink: true, hasRoomForCopy: () => true })).toBe(false);
  expect(disk.copy).toEqual(disk.moment);
});

test('a trace that missed writes falls back to a whole copy, if that is fast enough', async () => {
  const disk = Object.assign(new FakeDisk(), { losesWrites: true });
  await disk.run();
  expect(disk.copy).toEqual(disk.moment);
  disk.durationsMs.copyAll = maxPauseMs;
  await expect(disk.run()).rejects.toThrow(PauseError);
});

test.each([
  { failure: 'a slow reflink', canReflink: true, losesWrites: false },
  { failure: 'missed writes', canReflink: false, losesWrites: true },
])('after $failure, the post hook runs before the next method is prepared', async ({ canReflink, losesWrites }) => {
  const disk = Object.assign(new FakeDisk(), { losesWrites });
  disk.durationsMs.reflink = 2 * maxPauseMs;
  await disk.run({ canReflink, hasRoomForCopy: () => true });
  expect(disk.calls.filter((name) => /^(pre|post|reflink|copyAll)$/.test(name)).join(' ')).toBe(
    canReflink ? 'pre reflink post copyAll pre post' : 'copyAll pre post copyAll pre copyAll post',
  );
  expect(disk.copy).toEqual(disk.moment);
});

test('the copy fails after three catch-up passes if the volume gets too busy between the hooks', async () => {
  const disk = new FakeDisk();
  const around: CopyLimits['around'] = (take) => {
    disk.calls.length = 0;
    disk.durationsMs.copyRanges = maxPauseMs;
    return take();
  };
  await expect(disk.run({ around })).rejects.toThrow(PauseError);
  expect(disk.calls.filter((name) => name === 'copyRanges')).toHaveLength(3);
});

test.each([true, false])('a volume whose flush stays slow is not frozen (reflink: %s)', async (canReflink) => {
  const disk = Object.assign(new FakeDisk(), { canTrack: false });
  disk.durationsMs.flush = maxPauseMs;
  await expect(disk.run({ canReflink, hasRoomForCopy: () => true })).rejects.toThrow(PauseError);
  expect(disk.calls).not.toContain('freeze');
});
