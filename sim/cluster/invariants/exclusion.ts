/**
 * Checks the calls to the container runtimes: at most one pod runs per StatefulSet identity, and no active pod is
 * stopped.
 */
import type { Pod } from '../../../src/api/generated/types/core-v1.ts';
import type { PodRef } from '../../../src/node-agent/runtime/runtime.ts';
import type { Machine } from '../node/machine.ts';
import { describe, isActive } from '../objects.ts';
import type { World } from '../world.ts';

export class Exclusion {
  readonly #world: World;
  starts = 0;

  constructor(world: World) {
    this.#world = world;
  }

  starting(machine: Machine, pod: PodRef): void {
    const world = this.#world;
    const label = ({ namespace, name, uid }: PodRef) => `${namespace}/${name} (${uid.slice(0, 4)})`;
    this.starts++;
    world.note(() => `${machine.name} starts ${label(pod)}`);
    for (const host of world.machines)
      for (const other of host.runtime.runningPods()) {
        if (other.namespace !== pod.namespace || other.name !== pod.name) continue;
        // After a forced deletion, two pods with the same name may run, but they must still not share a volume.
        const isForced = world.users.forced.has(other.uid) || world.users.forced.has(pod.uid);
        const volume = machine.volumes.mounts.get(pod.uid);
        const sharesVolume = volume !== undefined && volume === host.volumes.mounts.get(other.uid);
        if (isForced && !sharesVolume) continue;
        const detail = `${machine.name} starts ${label(pod)} while ${host.name} runs ${label(other)}`;
        world.violation(sharesVolume ? 'one writer' : 'one pod per identity', detail);
      }
  }

  stopping(machine: Machine, podUid: string): void {
    const pod = this.#world.history.withUid<Pod>(podUid);
    if (pod && isActive(pod)) this.#world.violation('live pod', `${machine.name} stops ${describe(pod)}`);
  }
}
