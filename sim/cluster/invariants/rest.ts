/** Tracks the most recent write that an idle, converged cluster would not make. */
import type { Event } from '../../../src/api/generated/types/core-v1.ts';
import type { Change } from '../history.ts';
import { describe, isActive, isReady } from '../objects.ts';
import type { World } from '../world.ts';

const withoutHeartbeats = (object: unknown) =>
  JSON.stringify(object, (name, value) =>
    name === 'lastHeartbeatTime' || name === 'managedFields' ? undefined : value,
  );

export class Rest {
  readonly #world: World;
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

  #isExpected({ resource, before, after }: Change): boolean {
    if (resource === 'leases') return true;
    // Allows Node writes that change only the heartbeat. Like a kubelet, an agent rewrites its unchanged status every
    // five minutes.
    if (resource === 'nodes') return withoutHeartbeats(before) === withoutHeartbeats(after);
    if (resource !== 'events') return false;
    // Allows Events to expire. While a pod cannot run, also allows new Events about anything but Nodes, because the
    // reason is reported repeatedly.
    const isStuck = this.#world.history.pods.some((pod) => isActive(pod) && !isReady(pod));
    return after === undefined || (isStuck && (after as Event).involvedObject.kind !== 'Node');
  }
}
