/**
 * Decides from samples of the API thread whether one object is blocking it. It performs no I/O.
 *
 * Only resources spent on one object within one event loop turn count, and only user CPU time and memory growth lead to
 * a verdict. A starved CPU, a slow disk and swapping add to neither. A paused VM may report its pause as CPU time, so
 * one sample counts for at most two intervals.
 */

export const sampleMs = 50;
const maxCpuPerSampleMs = 2 * sampleMs;
/**
 * An object is suspected after this many samples, well before Raft transfers leadership away from a stalled API thread.
 */
const suspectSamples = 10;
/**
 * A suspicion is renewed after this many samples while the thread keeps computing, because on a starved CPU a verdict
 * can take minutes.
 */
const renewSamples = 100;
const blockedCpuMs = 4_000;
/**
 * Extra CPU time allowed per GiB of heap, because a full garbage collection may occur while any object is being
 * processed.
 */
const collectionMsPerGiB = 2_000;
/**
 * The share of free memory that processing one object may allocate. The rest must last until the thread is interrupted.
 */
const growthShare = 1 / 3;
const minGrowthBytes = 128 << 20;
const suspectGrowthBytes = 48 << 20;
/** Above this share of the heap limit all work is slow, so no object is blamed. */
const fullHeapShare = 0.85;

export interface Sample {
  readonly turn: number;
  /** Identifies the object and the loop. */
  readonly work: string;
  /** The user CPU time of the API thread since its start. */
  readonly userCpuMs: number;
  /** The memory of the process, resident or swapped out. */
  readonly memoryBytes: number;
  /** The memory that is still available on the host or in the cgroup. */
  readonly availableBytes: number;
  readonly heapUsedBytes: number;
}

export interface Finding {
  readonly state: 'suspected' | 'fatal';
  readonly reason: string;
}

interface Stall {
  readonly first: Sample;
  last: Sample;
  samples: number;
  cpuMs: number;
  reported?: { readonly state: Finding['state']; readonly samples: number; readonly cpuMs: number };
}

export class Judge {
  readonly #heapLimitBytes: number;
  #run: Stall | undefined;

  constructor(heapLimitBytes: number) {
    this.#heapLimitBytes = heapLimitBytes;
  }

  /** Processes a sample, and returns a finding if one must be reported now. */
  observe(sample: Sample): Finding | undefined {
    const run = this.#run;
    if (run?.first.turn !== sample.turn || run.first.work !== sample.work) {
      this.#run = { first: sample, last: sample, samples: 0, cpuMs: 0 };
      return undefined;
    }
    run.samples++;
    run.cpuMs += Math.min(sample.userCpuMs - run.last.userCpuMs, maxCpuPerSampleMs);
    run.last = sample;
    const finding = this.#judge(run.first, run.samples, run.cpuMs, sample.memoryBytes - run.first.memoryBytes);
    const { reported, samples, cpuMs } = run;
    if (!finding || reported?.state === 'fatal') return undefined;
    if (reported?.state === finding.state && (samples < reported.samples + renewSamples || cpuMs === reported.cpuMs))
      return undefined;
    run.reported = { state: finding.state, samples, cpuMs };
    return finding;
  }

  #judge(first: Sample, samples: number, cpuMs: number, grownBytes: number): Finding | undefined {
    const { heapUsedBytes, availableBytes } = first;
    if (heapUsedBytes > this.#heapLimitBytes * fullHeapShare) return undefined;
    const freeBytes = Math.min(this.#heapLimitBytes - heapUsedBytes, availableBytes);
    // Requires CPU time, because memory that grows while this thread is not running belongs to another thread.
    if (cpuMs > 0 && grownBytes >= Math.max(minGrowthBytes, freeBytes * growthShare))
      return { state: 'fatal', reason: `allocated ${Math.round(grownBytes / 2 ** 20)} MiB without yielding` };
    if (cpuMs >= blockedCpuMs + (collectionMsPerGiB * heapUsedBytes) / 2 ** 30)
      return { state: 'fatal', reason: `blocked the API for ${(cpuMs / 1_000).toFixed(1)} s of CPU time` };
    const isSuspect = cpuMs > 0 && (samples >= suspectSamples || grownBytes >= suspectGrowthBytes);
    return isSuspect ? { state: 'suspected', reason: `did not yield for ${cpuMs} ms of CPU time` } : undefined;
  }
}
