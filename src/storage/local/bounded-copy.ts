/**
 * Makes a point-in-time copy of a mounted volume's image, with a bounded pause of its writes. It uses the first method
 * that the host supports:
 *
 * 1. A reflink under the freeze.
 * 2. A copy while the volume is in use, then passes over the changes, with only the last pass under the freeze.
 * 3. A whole copy under the freeze.
 *
 * The volume is frozen only after a short flush and, for methods 2 and 3, after a trial of the same copy was fast
 * enough. {@link CopySteps} provides the effects.
 */
import { type ByteRange, MissedWritesError } from './changed-chunks.ts';
import { PauseError } from './freeze.ts';
import type { WriteTracker } from './write-tracker.ts';

/** The limits on catch-up passes. A pre hook may hold a lock in a database, so few passes run between the hooks. */
const maxPasses = { beforeHooks: 10, betweenHooks: 3 };
/**
 * Catch-up passes stop once a pass takes no longer than this and is within `trialShare.pass` of the pause limit. After
 * half of the allowed passes, only the second condition applies.
 */
const shortPassMs = 1_000;
/**
 * The share of the pause limit that a trial copy may take. The rest is a margin for variation and for the freeze
 * itself.
 */
const trialShare = { pass: 0.5, whole: 0.7 };

export interface CopySteps {
  nowMs(): number;
  /** Writes the volume's dirty pages to its image. Otherwise the freeze would do so while writers are blocked. */
  flush(): Promise<void>;
  /** Returns the device's count of written sectors, which changes with every write to the image. */
  writtenSectors(): Promise<number>;
  whileFrozen(limitMs: number, work: (signal: AbortSignal) => Promise<void>): Promise<void>;
  track(): Promise<WriteTracker | undefined>;
  reflink(signal: AbortSignal): Promise<void>;
  copyAll(signal?: AbortSignal): Promise<void>;
  copyRanges(ranges: readonly ByteRange[], signal?: AbortSignal): Promise<void>;
  syncCopy(): Promise<void>;
}

/**
 * Wraps the final step of a copy, for example in hooks, and must call `take` once. If that step fails and a fallback
 * method is used, the wrapper is called again. The copy reflects a moment during the last `take`.
 */
export type Around = (take: () => Promise<void>) => Promise<void>;

export interface CopyLimits {
  readonly maxPauseMs: number;
  readonly canReflink: boolean;
  /** Whether the disk has space for a copy that shares no blocks. Called when a reflink has failed. */
  hasRoomForCopy(): boolean;
  readonly around: Around;
}

/**
 * Resolves to whether the copy shares blocks with the image.
 * @throws PauseError if the pause limit cannot be met, or the error of a step
 */
export async function copyWithinPause(steps: CopySteps, limits: CopyLimits): Promise<boolean> {
  const { maxPauseMs, canReflink, around } = limits;
  if (canReflink) {
    let isShared = true;
    await catchUp(steps, maxPauseMs, maxPasses.beforeHooks);
    await around(async () => {
      await catchUp(steps, maxPauseMs, maxPasses.betweenHooks);
      await underFreeze(steps, maxPauseMs, steps.reflink).catch((error: unknown) => {
        // Falls back to a plain copy if there is space. A reflink takes time for each extent, so it can be too slow for
        // a fragmented image.
        if (!limits.hasRoomForCopy()) throw error;
        isShared = false;
      });
    });
    if (isShared) return true;
  }
  const tracker = await steps.track();
  const obstacle = tracker
    ? await copyTracked(steps, tracker, maxPauseMs, around).finally(() => tracker.stop())
    : 'this kernel does not support or allow the tracing of writes';
  if (obstacle !== undefined) await copyWhole(steps, maxPauseMs, around, obstacle);
  return false;
}

/**
 * Copies the image while tracking its writes. Resolves to undefined on success, or to the reason why the copy is
 * invalid if the trace missed writes.
 */
async function copyTracked(
  steps: CopySteps,
  tracker: WriteTracker,
  maxPauseMs: number,
  around: Around,
): Promise<string | undefined> {
  await steps.copyAll();
  // Syncs the copy first, because otherwise its writeback would compete for the disk during the freeze.
  await steps.syncCopy();
  await catchUp(steps, maxPauseMs, maxPasses.beforeHooks, tracker);
  let missed: string | undefined;
  await around(async () => {
    await catchUp(steps, maxPauseMs, maxPasses.betweenHooks, tracker);
    await underFreeze(steps, maxPauseMs, async (signal) => {
      await steps.copyRanges(tracker.take(), signal);
      await tracker.requireComplete();
    }).catch((error: unknown) => {
      if (!(error instanceof MissedWritesError)) throw error;
      missed = error.message;
    });
  });
  return missed;
}

/**
 * Repeatedly flushes the volume and, with a `tracker`, copies the tracked changes, until one pass is short enough. The
 * freeze that follows then handles only the writes of that short time.
 * @throws PauseError if no pass is short enough
 */
async function catchUp(steps: CopySteps, maxPauseMs: number, passes: number, tracker?: WriteTracker): Promise<void> {
  for (let pass = 1; ; pass++) {
    const startMs = steps.nowMs();
    await steps.flush();
    if (tracker) await steps.copyRanges(tracker.take());
    const tookMs = steps.nowMs() - startMs;
    if (tookMs <= maxPauseMs * trialShare.pass && (tookMs <= shortPassMs || pass >= passes / 2)) return;
    if (pass === passes)
      throw new PauseError(
        `the volume is being written so fast that ${tracker ? 'copying' : 'flushing'} its changes takes ${secondsText(tookMs)}`,
      );
  }
}

async function copyWhole(steps: CopySteps, maxPauseMs: number, around: Around, why: string): Promise<void> {
  await steps.flush();
  const trialMs = Math.ceil(maxPauseMs * trialShare.whole);
  const [startMs, deadline] = [steps.nowMs(), AbortSignal.timeout(trialMs)];
  await steps.copyAll(deadline).catch((error: unknown) => {
    if (!deadline.aborted) throw error;
  });
  if (deadline.aborted || steps.nowMs() - startMs > trialMs)
    throw new PauseError(`${why}, and a whole copy takes more than ${secondsText(trialMs)}`);
  await around(async () => {
    await catchUp(steps, maxPauseMs, maxPasses.betweenHooks);
    await underFreeze(steps, maxPauseMs, steps.copyAll);
  });
}

/**
 * Copies under the freeze. The device's write counter proves that nothing was written, even if another process froze or
 * thawed the volume.
 */
function underFreeze(steps: CopySteps, maxPauseMs: number, copy: (signal: AbortSignal) => Promise<void>) {
  return steps.whileFrozen(maxPauseMs, async (signal) => {
    const before = await steps.writtenSectors();
    await copy(signal);
    if ((await steps.writtenSectors()) !== before)
      throw new Error('the copy is invalid: the volume was written while it should have been frozen');
  });
}

const secondsText = (ms: number) => `${(ms / 1000).toFixed(1)} s`;
