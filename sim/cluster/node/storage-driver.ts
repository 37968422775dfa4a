/**
 * A simulated CSI driver for network disks. It does no fencing, so only the cluster prevents a volume from having two
 * writers.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../../src/api/generated/types/core-v1.ts';
import { resources } from '../../../src/api/types.ts';
import {
  ControllerServiceCapability_RPC_Type as ControllerCan,
  PluginCapability_Service_Type as PluginCan,
} from '../../../src/gen/csi/v1/csi_pb.ts';
import { describe } from '../objects.ts';
import { sleep } from '../runtime/host.ts';
import type { World } from '../world.ts';
import type { Machine } from './machine.ts';

export const driverName = 'disks.example.com';

interface Request {
  readonly name?: string;
  readonly volumeId?: string;
  readonly nodeId?: string;
}

export class StorageDriver {
  readonly #world: World;
  /** Maps each volume handle to the nodes that the volume is attached to. */
  readonly volumes = new Map<string, Set<string>>();

  constructor(world: World) {
    this.#world = world;
  }

  async handle(method: string, request: object): Promise<object> {
    if (method === 'GetPluginCapabilities')
      return { capabilities: [{ type: { case: 'service', value: { type: PluginCan.CONTROLLER_SERVICE } } }] };
    if (method === 'ControllerGetCapabilities') {
      const types = [ControllerCan.CREATE_DELETE_VOLUME, ControllerCan.PUBLISH_UNPUBLISH_VOLUME];
      return { capabilities: types.map((type) => ({ type: { case: 'rpc', value: { type } } })) };
    }
    const response = this.#perform(method, request);
    await sleep(this.#world.prng.integer(1, 500));
    return response;
  }

  /** @throws Error if the volume is not attached to the machine */
  mounting(machine: Machine, handle: string): void {
    const other = this.#world.machines.find((one) => one !== machine && one.volumes.isMounted(handle));
    if (other)
      this.#world.violation('one writer', `${machine.name} mounts ${handle} while ${other.name} has it mounted`);
    if (!this.volumes.get(handle)?.has(machine.name)) throw new Error(`${handle} is not attached to ${machine.name}`);
  }

  #perform(method: string, { name = '', volumeId = name, nodeId = '' }: Request): object {
    const world = this.#world;
    world.note(() => `driver: ${method} ${volumeId} ${nodeId}`);
    switch (method) {
      case 'CreateVolume':
        if (!this.volumes.has(name)) this.volumes.set(name, new Set());
        return { volume: { volumeId: name, capacityBytes: 1n << 30n } };
      case 'DeleteVolume':
        this.#delete(volumeId);
        return {};
      case 'ControllerPublishVolume':
        this.volumes.get(volumeId)?.add(nodeId);
        return {};
      case 'ControllerUnpublishVolume':
        if (world.machine(nodeId)!.volumes.isMounted(volumeId))
          world.violation('volume in use', `${volumeId} is detached from ${nodeId}, which has it mounted`);
        this.volumes.get(volumeId)?.delete(nodeId);
        return {};
      default:
        throw new Error(`the simulated driver has no method ${method}`);
    }
  }

  #delete(handle: string): void {
    const world = this.#world;
    const { history } = world;
    const user = world.machines.find(({ volumes }) => volumes.isMounted(handle));
    if (user) world.violation('volume in use', `${handle} is deleted while ${user.name} has it mounted`);
    const uid = history.get<PersistentVolume>(resources.persistentVolumes, handle)?.spec?.claimRef?.uid;
    const claim = history.withUid<PersistentVolumeClaim>(uid ?? '');
    if (claim?.spec?.volumeName === handle) world.violation('live owner', `the data of ${describe(claim)} is deleted`);
    this.volumes.delete(handle);
  }
}
