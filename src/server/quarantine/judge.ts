/**
 * Decides from samples of the API thread whether one object is stopping it. Pure.
 *
 * Only what is spent on one object within one turn of the event loop counts, and only user CPU time and memory convict.
 * A starved CPU, a slow disk and swapping add neither. A paused VM may book its pause as CPU time, so one sample counts
 * for no more than two intervals.
 */

export const sampleMs = 50;
const maxCpuPerSampleMs = 2 * sampleMs;
/** Well before Raft transfers leadership away from a stalled API thread. */
const suspectSamples = 10;
/** On a starved CPU a verdict takes minutes. The suspicion is renewed this often while the thread keeps computing. */
const renewSamples = 100;
const blockedCpuMs = 4_000;
/** A full garbage collection may fall into any object's pass. */
const collectionMsPerGiB = 2_000;
/** Of the free memory. The rest must last until the thread is interrupted. */
const growthShare = 1 / 3;
const minGrowthBytes = 128 << 20;
const suspectGrowthBytes = 48 << 20;
/** With a fuller heap any pass is slow, through no fault of its object. */
const fullHeapShare = 0.85;

export interface Sample {
  readonly turn: number;
  /** Identifies the object and the loop. */
  readonly work: string;
  /** Of the API thread, since it started. */
  readonly userCpuMs: number;
  /** Of the process, resident or swapped out. */
  readonly memoryBytes: number;
  /** What the machine or cgroup has left. */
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

  /** Returns what is to be reported now. */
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
    // Memory that grows while this thread does not run belongs to another.
    if (cpuMs > 0 && grownBytes >= Math.max(minGrowthBytes, freeBytes * growthShare))
      return { state: 'fatal', reason: `allocated ${Math.round(grownBytes / 2 ** 20)} MiB without yielding` };
    if (cpuMs >= blockedCpuMs + (collectionMsPerGiB * heapUsedBytes) / 2 ** 30)
      return { state: 'fatal', reason: `blocked the API for ${(cpuMs / 1_000).toFixed(1)} s of CPU time` };
    const isSuspect = cpuMs > 0 && (samples >= suspectSamples || grownBytes >= suspectGrowthBytes);
    return isSuspect ? { state: 'suspected', reason: `did not yield for ${cpuMs} ms of CPU time` } : undefined;
  }
}
