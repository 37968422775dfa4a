/**
 * Back-pressure for bulk creates: large requests wait while too many created pods are not yet in the cache.
 *
 * Creating pods is cheaper than watching them. Without a limit, a large burst puts the pod cache minutes behind, and
 * with it the scheduler and every controller. Waiting owners are woken in order of arrival, and small requests bypass
 * the queue.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { Informer } from '../../client/informer.ts';

const defaultSize = 2_000;
/** Requests for at most this many pods never wait. */
const smallCount = 16;

type Created = PromiseSettledResult<Pod>[];

interface Batch {
  readonly count: number;
  /** The highest revision of the batch's pods, or 0 if none was created. */
  readonly revision: number;
}

export class CreateWindow {
  readonly #pods: Pick<Informer<Pod>, 'revision'>;
  readonly #wake: (owner: string) => void;
  readonly #size: number;
  /** The number of pods that are being created or are in {@link #unseen}. */
  #used = 0;
  #unseen: Batch[] = [];
  /** The number of pods that each waiting owner wants to create, in order of arrival. */
  readonly #waiting = new Map<string, number>();

  /** `wake` is called when a waiting owner may try again. */
  constructor(pods: Pick<Informer<Pod>, 'revision' | 'attach'>, wake: (owner: string) => void, size = defaultSize) {
    this.#pods = pods;
    this.#wake = wake;
    this.#size = size;
    void pods.attach({ add: () => this.#dropSeen() });
  }

  /**
   * Whether the owner may create `count` pods now. If not, it is queued, and a repeated call keeps its position in the
   * queue.
   */
  admits(owner: string, count: number): boolean {
    this.#dropSeen();
    const isAdmitted = count <= smallCount || this.#used < this.#size;
    if (isAdmitted) this.#waiting.delete(owner);
    else this.#waiting.set(owner, count);
    return isAdmitted;
  }

  /** Runs `create`, and counts its pods against the window until the cache shows them. */
  async track(count: number, create: () => Promise<Created>): Promise<Created> {
    this.#used += count;
    let revision = 0;
    try {
      const results = await create();
      for (const result of results)
        if (result.status === 'fulfilled')
          revision = Math.max(revision, Number(result.value.metadata?.resourceVersion));
      return results;
    } finally {
      this.#unseen.push({ count, revision });
      this.#unseen.sort((a, b) => a.revision - b.revision);
      this.#dropSeen();
    }
  }

  #dropSeen(): void {
    const before = this.#used;
    while (this.#unseen[0] && this.#unseen[0].revision <= this.#pods.revision)
      this.#used -= this.#unseen.shift()!.count;
    if (this.#used === before) return;
    let room = this.#size - this.#used;
    for (const [owner, count] of this.#waiting) {
      if (room <= 0) return;
      room -= count;
      this.#waiting.delete(owner);
      this.#wake(owner);
    }
  }
}
