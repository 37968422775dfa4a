/**
 * Simulates the volumes of a node's pods, without files. It follows the order of `CsiVolumes`: report the volume as in
 * use, wait for its attachment, mount it. On release it unmounts first and reports afterwards.
 */
import { volumeInUse } from '../../../src/api/volume-binding/attachment.ts';
import { systemClock as clock } from '../../../src/lib/clock.ts';
import type { NodeAgent } from '../../../src/node-agent/node-agent.ts';
import type { PodRef } from '../../../src/node-agent/runtime/runtime.ts';
import { ClusterFacts } from '../../../src/node-agent/volumes/csi/cluster-facts.ts';
import { createNoStorage } from '../../../src/node-agent/volumes/no-storage.ts';
import type { PodStorage } from '../../../src/node-agent/volumes/pod-storage.ts';
import { boundVolume } from '../../../src/node-agent/volumes/sources/claim.ts';
import { sleep } from '../runtime/host.ts';
import type { Machine } from './machine.ts';
import { driverName } from './storage-driver.ts';

const noticeTimeoutMs = 10_000;

export class Volumes {
  readonly #machine: Machine;
  /**
   * The volume that each pod needs, by pod UID. A pod has at most one. This models state on disk, so it survives a
   * power failure.
   */
  readonly #needed = new Map<string, { readonly pod: PodRef; readonly handle: string }>();
  /** The handle of each pod's mounted volume, by pod UID. */
  readonly mounts = new Map<string, string>();

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  isMounted(handle: string): boolean {
    return this.mounts.values().some((mounted) => mounted === handle);
  }

  inUse(): string[] {
    const names = this.#needed.values().map(({ handle }) => volumeInUse({ driver: driverName, volumeHandle: handle }));
    return [...new Set(names)].sort();
  }

  powerOff(): void {
    this.mounts.clear();
  }

  /** Returns the pod storage for one run of the agent process. */
  storage(agent: Promise<NodeAgent>): PodStorage {
    const { name, world } = this.#machine;
    const facts = new ClusterFacts({ cluster: () => agent, nodeName: name, clock });
    const report = async () => (await agent).reportVolumesInUse(this.inUse());
    const release = async (podUid: string) => {
      if (!this.#needed.has(podUid)) return;
      await sleep(world.prng.integer(0, 1_000));
      this.mounts.delete(podUid);
      this.#needed.delete(podUid);
      void report();
    };
    return {
      ...createNoStorage(),
      prepare: async (pod, _context, objects) => {
        const { uid, namespace } = pod.metadata;
        const volume = pod.spec.volumes?.find(({ persistentVolumeClaim }) => persistentVolumeClaim);
        if (!volume || this.mounts.has(uid)) return;
        const { metadata, spec } = boundVolume(pod, volume, objects);
        const handle = spec!.csi!.volumeHandle;
        this.#needed.set(uid, { pod: { uid, namespace, name: pod.metadata.name }, handle });
        const isNoticed = await Promise.race([report().then(() => true), sleep(noticeTimeoutMs)]);
        if (!isNoticed) throw new Error(`no master has heard that this node needs volume ${handle}`);
        await facts.attachment(metadata!.name!, spec!.csi!);
        world.driver.mounting(this.#machine, handle);
        this.mounts.set(uid, handle);
      },
      hasVolumes: async ({ metadata }) => this.mounts.has(metadata.uid) === this.#needed.has(metadata.uid),
      removeVolumes: release,
      remove: ({ uid }) => release(uid),
      list: async () => [...this.#needed.values()].map(({ pod }) => pod),
    };
  }
}
