/**
 * Keeps exactly one mirror pod in the API for each static pod, and sends each new mirror the current status of its
 * static pod. It repeats create and delete requests that have not taken effect, for example because the namespace is
 * missing or a policy denies them.
 */
import type { PodStatus } from '../../api/generated/types/core-v1.ts';
import type { Clock } from '../../lib/clock.ts';
import type { WantedPod } from '../pod/types.ts';
import type { WantedSet } from '../session/wanted-set.ts';
import { isMirror } from './annotations.ts';
import { isMirrorOf, planMirrors } from './mirror-plan.ts';

const ASK_AGAIN_MS = 5_000;

export interface MirrorsOptions {
  readonly clock: Clock;
  readonly wanted: () => WantedSet;
  /** Returns the static pods that are running or stopping, with their statuses. */
  readonly statics: () => readonly { readonly pod: WantedPod; readonly status: PodStatus | undefined }[];
  readonly create: (mirror: WantedPod) => void;
  readonly remove: (mirror: WantedPod) => void;
  readonly sendStatus: (mirror: WantedPod, status: PodStatus) => void;
}

export class Mirrors {
  readonly #options: MirrorsOptions;
  /** When each pending request was last sent. */
  readonly #requestedAtMs = new Map<string, number>();
  /** The UIDs of the mirror pods that have been sent a status. */
  #hasSentStatus = new Set<string>();
  #isConfirmed = false;
  #isStopped = false;
  #cancelTimer: (() => void) | undefined;

  constructor(options: MirrorsOptions) {
    this.#options = options;
  }

  /**
   * Records that a master has sent all pods of this node, so a mirror pod that was not received does not exist in the
   * API. Returns true on the first call.
   */
  confirm(): boolean {
    const isNews = !this.#isConfirmed;
    this.#isConfirmed = true;
    return isNews;
  }

  /**
   * Stops reconciling. When the agent stops, its pod workers end while their pods keep running, so the mirrors must not
   * be deleted.
   */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  /** Returns the static pod's mirror pod, as received from the masters. */
  of(pod: WantedPod): WantedPod | undefined {
    const { namespace, name } = pod.metadata;
    const found = this.#options.wanted().get('pods', namespace, name) as unknown as WantedPod | undefined;
    return found && isMirrorOf(found, pod) ? found : undefined;
  }

  sync(): void {
    if (!this.#isConfirmed || this.#isStopped) return;
    const { wanted, statics, create, remove, sendStatus } = this.#options;
    const own = statics();
    const mirrors = [...wanted().values()]
      .filter(({ resource, object }) => resource === 'pods' && isMirror(object))
      .map(({ object }) => object as unknown as WantedPod);
    const plan = planMirrors(
      own.map(({ pod }) => pod),
      mirrors,
    );
    const due = new Set<string>();
    for (const mirror of plan.create) if (this.#mayRequest(`create ${mirror.metadata.uid}`, due)) create(mirror);
    for (const mirror of plan.remove) if (this.#mayRequest(`remove ${mirror.metadata.uid}`, due)) remove(mirror);
    for (const key of this.#requestedAtMs.keys()) if (!due.has(key)) this.#requestedAtMs.delete(key);
    this.#cancelTimer?.();
    this.#cancelTimer = due.size > 0 ? this.#options.clock.setTimer(ASK_AGAIN_MS, () => this.sync()) : undefined;
    const told = new Set<string>();
    for (const { pod, status } of own) {
      const mirror = this.of(pod);
      if (!mirror || !status) continue;
      told.add(mirror.metadata.uid);
      if (!this.#hasSentStatus.has(mirror.metadata.uid)) sendStatus(mirror, status);
    }
    this.#hasSentStatus = told;
  }

  #mayRequest(key: string, due: Set<string>): boolean {
    due.add(key);
    const nowMs = this.#options.clock.monotonicMs();
    const askedMs = this.#requestedAtMs.get(key);
    if (askedMs !== undefined && nowMs - askedMs < ASK_AGAIN_MS) return false;
    this.#requestedAtMs.set(key, nowMs);
    return true;
  }
}
