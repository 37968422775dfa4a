/** Tracks the most recent write that an idle, converged cluster would not make. */
import type { Event } from '../../../src/api/generated/types/core-v1.ts';
import type { Change } from '../history.ts';
import { describe, isActive, isReady } from '../objects.ts';
import type { World } from '../world.ts';

/** Like a kubelet, an agent rewrites its unchanged status every five minutes. */
const minHeartbeatMs = 240_000;

const withoutHeartbeats = (object: unknown) =>
  JSON.stringify(object, (name, value) =>
    name === 'lastHeartbeatTime' || name === 'managedFields' ? undefined : value,
  );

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

  #isExpected(change: Change): boolean {
    const { resource, after } = change;
    if (resource === 'leases') return true;
    if (resource === 'nodes') return this.#isRareHeartbeat(change);
    if (resource !== 'events') return false;
    // Allows Events to expire. While some pod is not ready, also allows writes of Events about anything but Nodes,
    // because the reason why it cannot run is reported repeatedly.
    const isStuck = this.#world.history.pods.some((pod) => isActive(pod) && !isReady(pod));
    return after === undefined || (isStuck && (after as Event).involvedObject.kind !== 'Node');
  }
}
