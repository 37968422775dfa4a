/**
 * Reports pods that are at or near their process limit, because the resulting fork errors do not mention the limit. A
 * pod is reported again only after its process count has dropped below 90 % of the limit.
 */
import type { PodCgroups } from '../cgroups/cgroups.ts';
import type { WantedPod } from '../pod/types.ts';

/**
 * The fraction of the limit that counts as full. A fork bomb hovers below the limit as its processes start and exit.
 */
const FULL_SHARE = 0.9;

export interface ProcessLimitsOptions {
  readonly cgroups: Pick<PodCgroups, 'processes'>;
  readonly pods: () => Iterable<WantedPod>;
  readonly onFull: (pod: WantedPod, message: string) => void;
}

export class ProcessLimits {
  readonly #options: ProcessLimitsOptions;
  #full = new Set<string>();

  constructor(options: ProcessLimitsOptions) {
    this.#options = options;
  }

  async look(): Promise<void> {
    const full = new Set<string>();
    for (const pod of this.#options.pods()) {
      const { uid } = pod.metadata;
      const { current, limit } = (await this.#options.cgroups.processes(pod)) ?? { current: 0, limit: undefined };
      if (limit === undefined || current < limit * FULL_SHARE) continue;
      full.add(uid);
      if (this.#full.has(uid)) continue;
      this.#options.onFull(pod, `The pod has ${current} processes and threads, and its limit is ${limit}`);
    }
    this.#full = full;
  }
}
