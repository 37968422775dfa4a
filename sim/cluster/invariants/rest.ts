/** Tracks the most recent write that an idle, converged cluster would not make. */
import type { Deployment } from '../../../src/api/generated/types/apps-v1.ts';
import type { Event } from '../../../src/api/generated/types/core-v1.ts';
import { resources } from '../../../src/api/types.ts';
import type { Change } from '../history.ts';
import { describe, isActive, isOwnedBy, isReady, progressOf } from '../objects.ts';
import type { World } from '../world.ts';

/** Like a kubelet, an agent rewrites its unchanged status every five minutes. */
const minHeartbeatMs = 240_000;

const withoutHeartbeats = (object: unknown) =>
  JSON.stringify(object, (name, value) =>
    name === 'lastHeartbeatTime' || name === 'managedFields' ? undefined : value,
  );

const withoutProgress = (deployment: Deployment) =>
  JSON.stringify(deployment, (name, value) =>
    name === 'managedFields' || value === progressOf(deployment) ? undefined : value,
  );

const hasTimedOut = (deployment: Deployment) => progressOf(deployment)?.reason === 'ProgressDeadlineExceeded';

/** Compares the times of the old and the new Progressing condition. Allows one second for their rounding. */
function isPastDeadline(before: Deployment, after: Deployment): boolean {
  const timeOf = (deployment: Deployment) => Date.parse(progressOf(deployment)?.lastUpdateTime ?? '');
  return timeOf(after) - timeOf(before) >= ((after.spec?.progressDeadlineSeconds ?? 600) - 1) * 1_000;
}

export class Rest {
  readonly #world: World;
  /** The time of each Node's last write that changed only its heartbeat, by store key. */
  readonly #heartbeatMs = new Map<string, number>();
  sinceMs = 0;
  #lastWrite: Change | undefined;

  constructor(world: World) {
    this.#world = world;
    world.history.onChange((change) => {
      if (this.#isExpected(change)) return;
      this.sinceMs = world.events.nowMs;
      this.#lastWrite = change;
    });
  }

  get lastWrite(): string {
    const { after, before } = this.#lastWrite!;
    return describe((after ?? before)!);
  }

  #isRareHeartbeat({ key, before, after }: Change): boolean {
    if (withoutHeartbeats(before) !== withoutHeartbeats(after)) return false;
    const { nowMs } = this.#world.events;
    const lastMs = this.#heartbeatMs.get(key) ?? Number.NEGATIVE_INFINITY;
    this.#heartbeatMs.set(key, nowMs);
    return nowMs - lastMs >= minHeartbeatMs;
  }

  /**
   * Whether the write only reports that a Deployment with an unready pod has exceeded its progress deadline. Kubernetes
   * makes this write too, by default ten minutes after the last progress.
   */
  #isMissedDeadline({ before, after }: Change<Deployment>): boolean {
    if (!before || !after || hasTimedOut(before) || !hasTimedOut(after)) return false;
    if (after.spec?.paused || !isPastDeadline(before, after)) return false;
    if (withoutProgress(before) !== withoutProgress(after)) return false;
    const { history } = this.#world;
    const sets = history.list(resources.replicaSets).filter((set) => isOwnedBy(set, after));
    return history.pods.some((pod) => isActive(pod) && !isReady(pod) && sets.some((set) => isOwnedBy(pod, set)));
  }

  #isExpected(change: Change): boolean {
    const { resource, after } = change;
    if (resource === 'leases') return true;
    if (resource === 'nodes') return this.#isRareHeartbeat(change);
    if (resource === 'deployments') return this.#isMissedDeadline(change as Change<Deployment>);
    if (resource !== 'events') return false;
    // Allows Events to expire. While some pod is not ready, also allows writes of Events about anything but Nodes,
    // because the reason why it cannot run is reported repeatedly.
    const isStuck = this.#world.history.pods.some((pod) => isActive(pod) && !isReady(pod));
    return after === undefined || (isStuck && (after as Event).involvedObject.kind !== 'Node');
  }
}
