/**
 * Mounts and unmounts CSI volumes in the order that the CSI specification requires: stage once per node, publish per
 * pod, unpublish, and unstage after the last pod. Every step is idempotent, so an interrupted sequence can start over.
 */
import { status } from '@grpc/grpc-js';
import { Node } from '../../../gen/csi/v1/csi_pb.ts';
import { KeyedSemaphore } from '../../../lib/async/keyed-semaphore.ts';
import { RpcError } from '../../../lib/grpc/rpc-error.ts';
import type { Mounter } from '../mounts.ts';
import { checkSameLabel } from '../selinux/labels.ts';
import type { Texts } from '../volume-secret.ts';
import { type Driver, NodeCapability } from './driver.ts';
import type { Capability } from './facts.ts';
import type { Published, PublishedVolumes } from './published.ts';

export interface PublishRequest {
  readonly volume: Published;
  readonly driver: Driver;
  readonly capability: Capability;
  readonly isReadOnly: boolean;
  /**
   * Whether no other pod may use the volume at the same time (ReadWriteOncePod), not even one that has been removed
   * from the API.
   */
  readonly isAlone: boolean;
  readonly attributes: Texts;
  /** Added to the attributes in the publish call. */
  readonly podFacts: Texts;
  /** The attachment metadata (publish context). */
  readonly attachment: Texts;
  readonly stageSecrets: Texts;
  readonly publishSecrets: Texts;
}

export interface GrowRequest extends Pick<PublishRequest, 'volume' | 'driver' | 'capability'> {
  readonly bytes: number;
  readonly secrets: Texts;
}

/** Guards the mounts of pods that may use their volumes only while the node has a lease. */
export interface MountLease {
  /** @throws Error when nothing may be mounted for the pod now */
  check(podUid: string): void;
  /** Records that something will be mounted for the pod below this directory. */
  mountsAt(podUid: string, folder: string): void;
}

export class Mounting {
  readonly #volumes: PublishedVolumes;
  readonly #mounter: Mounter;
  readonly #turns = new KeyedSemaphore();
  /** The volumes staged by this agent process. A restarted agent stages them again, which is idempotent. */
  readonly #staged = new Set<string>();

  readonly #onChange: () => void;
  readonly #lease: MountLease | undefined;

  /** `onChange` is called when the set of volumes in use may have changed. */
  constructor(volumes: PublishedVolumes, mounter: Mounter, onChange: () => void, lease?: MountLease) {
    this.#lease = lease;
    this.#onChange = onChange;
    this.#volumes = volumes;
    this.#mounter = mounter;
  }

  /**
   * Stages the volume if needed, publishes it, runs `prepare` on it, and resolves with the target path. @throws
   * RpcError from the driver, or Error, for example if the volume conflicts with another pod's use of it or the lease
   * is missing
   */
  publish(request: PublishRequest, prepare: (target: string, isShared: boolean) => Promise<void>): Promise<string> {
    const { volume } = request;
    return this.#turns.run(keyOf(volume), async () => {
      const others = await this.#volumes.others(volume);
      if (request.isAlone && others.length > 0)
        throw new Error('volume uses the ReadWriteOncePod access mode and is already in use by another pod');
      for (const other of others) checkSameLabel(volume.name, volume.seLinuxLabel ?? '', other.seLinuxLabel ?? '');
      this.#lease?.mountsAt(volume.podUid, this.#volumes.stagingRootOf(volume));
      await this.#volumes.add(volume);
      this.#onChange();
      const stagingTargetPath = volume.isEphemeral ? '' : await this.#stage(request);
      const target = this.#volumes.targetOf(volume);
      this.#lease?.check(volume.podUid);
      await publishAt(target, stagingTargetPath, request);
      await prepare(target, (await this.#volumes.others(volume)).length > 0);
      return target;
    });
  }

  /**
   * Repeats the publish call with current values. Returns false if the pod no longer has the volume. @throws RpcError
   * from the driver
   */
  republish(request: PublishRequest): Promise<boolean> {
    const { volume } = request;
    return this.#turns.run(keyOf(volume), async () => {
      if (!(await this.#volumes.find(volume.podUid, volume.name))) return false;
      const stagingTargetPath = volume.isEphemeral ? '' : await this.#stage(request);
      this.#lease?.check(volume.podUid);
      await publishAt(this.#volumes.targetOf(volume), stagingTargetPath, request);
      return true;
    });
  }

  /**
   * Expands the file system after the volume has grown. Returns false if the driver cannot do that while the volume is
   * in use, and true otherwise, also if the driver has no node expansion.
   * @throws RpcError from the driver
   */
  grow({ volume, driver, capability, bytes, secrets }: GrowRequest): Promise<boolean> {
    return this.#turns.run(keyOf(volume), async () => {
      if (!driver.capabilities.has(NodeCapability.EXPAND_VOLUME)) return true;
      const isStaged = driver.capabilities.has(NodeCapability.STAGE_UNSTAGE_VOLUME);
      const request = {
        volumeId: volume.handle,
        volumePath: driver.pathFor(this.#volumes.targetOf(volume)),
        capacityRange: { requiredBytes: BigInt(bytes) },
        stagingTargetPath: isStaged ? driver.pathFor(await this.#volumes.stagingOf(volume)) : '',
        volumeCapability: capability,
        secrets,
      };
      try {
        await driver.call(Node.method.nodeExpandVolume, request);
        return true;
      } catch (error) {
        if (error instanceof RpcError && error.code === status.FAILED_PRECONDITION) return false;
        throw error;
      }
    });
  }

  /** Unpublishes the volume, and unstages it if no other pod uses it. @throws RpcError from the driver */
  unpublish(volume: Published, driver: Driver): Promise<void> {
    return this.#turns.run(keyOf(volume), async () => {
      const target = this.#volumes.targetOf(volume);
      await driver.call(Node.method.nodeUnpublishVolume, {
        volumeId: volume.handle,
        targetPath: driver.pathFor(target),
      });
      for (const left of await this.#mounter.below(target.slice(0, target.lastIndexOf('/'))))
        await this.#mounter.unmount(left);
      if ((await this.#volumes.others(volume)).length === 0) await this.#unstage(volume, driver);
      await this.#volumes.remove(volume);
      this.#onChange();
    });
  }

  /** Returns the staging path as the driver sees it, or an empty string if the driver does not stage. */
  async #stage({ volume, driver, ...request }: PublishRequest): Promise<string> {
    if (!driver.capabilities.has(NodeCapability.STAGE_UNSTAGE_VOLUME)) return '';
    const stagingTargetPath = driver.pathFor(await this.#volumes.stagingOf(volume));
    if (this.#staged.has(keyOf(volume))) return stagingTargetPath;
    this.#lease?.check(volume.podUid);
    await driver.call(Node.method.nodeStageVolume, {
      volumeId: volume.handle,
      publishContext: request.attachment,
      stagingTargetPath,
      volumeCapability: request.capability,
      secrets: request.stageSecrets,
      volumeContext: request.attributes,
    });
    this.#staged.add(keyOf(volume));
    return stagingTargetPath;
  }

  async #unstage(volume: Published, driver: Driver): Promise<void> {
    this.#staged.delete(keyOf(volume));
    if (volume.isEphemeral || !driver.capabilities.has(NodeCapability.STAGE_UNSTAGE_VOLUME)) return;
    const stagingTargetPath = driver.pathFor(await this.#volumes.stagingOf(volume));
    await driver.call(Node.method.nodeUnstageVolume, { volumeId: volume.handle, stagingTargetPath });
    await this.#volumes.removeStaging(volume);
  }
}

function keyOf({ driver, handle }: Published): string {
  return `${driver}^${handle}`;
}

function publishAt(target: string, stagingTargetPath: string, request: PublishRequest): Promise<unknown> {
  const { driver } = request;
  return driver.call(Node.method.nodePublishVolume, {
    volumeId: request.volume.handle,
    publishContext: request.attachment,
    stagingTargetPath,
    targetPath: driver.pathFor(target),
    volumeCapability: request.capability,
    readonly: request.isReadOnly,
    secrets: request.publishSecrets,
    volumeContext: { ...request.attributes, ...request.podFacts },
  });
}
