/**
 * Checks the calls to the container runtimes: at most one pod runs per StatefulSet identity (except after a forced
 * deletion), a pod does not share a volume with its predecessor, and no active pod is stopped.
 */
import type { Pod } from '../../../src/api/generated/types/core-v1.ts';
import { MASTER_WAIT_MS } from '../../../src/node-agent/pod/start-gate.ts';
import type { PodRef } from '../../../src/node-agent/runtime/runtime.ts';
import type { Machine } from '../node/machine.ts';
import { describe, isActive, uidOf } from '../objects.ts';
import type { World } from '../world.ts';

const bootCheckMs = 100;

export class Exclusion {
  readonly #world: World;
  /** For each StatefulSet pod that was removed while its machine was off, when that machine was last seen off. */
  readonly #offAtMs = new Map<string, number>();
  /** For each pod, the revision of its creation and of its removal. */
  readonly #createdAt = new Map<string, number>();
  readonly #removedAt = new Map<string, number>();
  starts = 0;

  constructor(world: World) {
    this.#world = world;
    world.history.onChange(({ resource, revision, before, after }) => {
      if (resource !== 'pods') return;
      if (!before) this.#createdAt.set(uidOf(after!), revision);
      if (!before || after) return;
      this.#removedAt.set(uidOf(before), revision);
      const machine = world.machine((before as Pod).spec?.nodeName ?? '');
      const isStateful = before.metadata?.ownerReferences?.some(({ kind }) => kind === 'StatefulSet');
      if (machine && isStateful) this.#awaitBoot(machine, uidOf(before));
    });
  }

  #awaitBoot(machine: Machine, podUid: string): void {
    if (machine.isPowered) return;
    const { events } = this.#world;
    this.#offAtMs.set(podUid, events.nowMs);
    events.at(bootCheckMs, () => this.#awaitBoot(machine, podUid));
  }

  /**
   * Whether faults may have kept the machine from reaching a quorum of masters for all of `MASTER_WAIT_MS`, the time
   * that its agent waits for a master after a boot.
   */
  #mayBeCutOff(machine: Machine, offAtMs: number): boolean {
    const { events, masters, nemesis } = this.#world;
    if (events.nowMs - offAtMs < MASTER_WAIT_MS) return false;
    return [machine, ...masters].some((host) => !nemesis.isHealthy(host, MASTER_WAIT_MS));
  }

  starting(machine: Machine, pod: PodRef): void {
    const world = this.#world;
    const label = ({ namespace, name, uid }: PodRef) => `${namespace}/${name} (${uid.slice(0, 4)})`;
    this.starts++;
    world.note(() => `${machine.name} starts ${label(pod)}`);
    const offAtMs = this.#offAtMs.get(pod.uid);
    if (offAtMs !== undefined && !this.#mayBeCutOff(machine, offAtMs))
      world.violation(
        'one pod per identity',
        `${machine.name} starts ${label(pod)}, which was removed while it was off`,
      );
    for (const host of world.machines)
      for (const other of host.runtime.runningPods()) {
        const isSameName = other.namespace === pod.namespace && other.name === pod.name;
        // As in Kubernetes, pods that exist at the same time may share a ReadWriteOnce volume on one node.
        const isPredecessor = (this.#removedAt.get(other.uid) ?? Number.NaN) < this.#createdAt.get(pod.uid)!;
        // After a forced deletion, two pods with the same name may run, but they must still not share a volume.
        const isForced = world.users.forced.has(other.uid) || world.users.forced.has(pod.uid);
        const volume = machine.volumes.mounts.get(pod.uid);
        const sharesVolume = volume !== undefined && volume === host.volumes.mounts.get(other.uid);
        if (sharesVolume ? !isSameName && !isPredecessor : !isSameName || isForced) continue;
        const detail = `${machine.name} starts ${label(pod)} while ${host.name} runs ${label(other)}`;
        world.violation(sharesVolume ? 'one writer' : 'one pod per identity', detail);
      }
  }

  stopping(machine: Machine, podUid: string): void {
    const pod = this.#world.history.withUid<Pod>(podUid);
    if (pod && isActive(pod)) this.#world.violation('live pod', `${machine.name} stops ${describe(pod)}`);
  }
}
