/**
 * The agent's client for one registered device plugin (API v1beta1). It follows the plugin's device list and allocates
 * its devices.
 */
import { DevicePlugin, type DevicePluginOptions } from '../../../gen/kubernetes/deviceplugin/v1beta1/api_pb.ts';
import type { Clock } from '../../../lib/clock.ts';
import { retryDelayMs } from '../../pod/back-off.ts';
import { PluginClient } from '../plugin-client.ts';
import type { ContainerEdits } from '../types.ts';
import type { Prefer } from './choose.ts';

const QUERY_TIMEOUT_MS = 10_000;
const ALLOCATE_TIMEOUT_MS = 60_000;
/** The device plugin API specifies this timeout. */
const PRE_START_TIMEOUT_MS = 30_000;

const { method } = DevicePlugin;

export interface PluginDevice {
  readonly isHealthy: boolean;
  readonly numaNodes: readonly number[];
}

/** A plugin's devices, by device ID. */
export type DeviceList = ReadonlyMap<string, PluginDevice>;

export class Plugin {
  readonly #client: PluginClient;
  readonly #options: DevicePluginOptions;
  #cancelRetry: (() => void) | undefined;

  /** @throws Error when the socket does not respond as a device plugin */
  static async connect(socket: string): Promise<Plugin> {
    const client = await PluginClient.connect(socket);
    try {
      return new Plugin(client, await client.call(method.getDevicePluginOptions, {}, QUERY_TIMEOUT_MS));
    } catch (error) {
      client.close();
      throw error;
    }
  }

  private constructor(client: PluginClient, options: DevicePluginOptions) {
    this.#client = client;
    this.#options = options;
  }

  get needsPreStart(): boolean {
    return this.#options.preStartRequired;
  }

  /** Calls GetPreferredAllocation. Undefined if the plugin does not offer that method. */
  get prefer(): Prefer | undefined {
    if (!this.#options.getPreferredAllocationAvailable) return undefined;
    return async (availableDeviceIDs, mustIncludeDeviceIDs, allocationSize) => {
      const containerRequests = [{ availableDeviceIDs, mustIncludeDeviceIDs, allocationSize }];
      const response = await this.#client.call(method.getPreferredAllocation, { containerRequests }, QUERY_TIMEOUT_MS);
      return response.containerResponses[0]?.deviceIDs ?? [];
    };
  }

  /**
   * Calls `onList` for each device list, and `onLost` each time the stream ends. Reopens the stream until the plugin is
   * closed.
   */
  async follow(clock: Clock, onList: (devices: DeviceList) => void, onLost: (why: string) => void): Promise<void> {
    for (let failures = 1; !this.#client.isClosed; failures++) {
      const { details } = await this.#client.stream(method.listAndWatch, ({ devices }) => {
        failures = 1;
        const entries = devices.map(({ ID, health, topology }) => {
          const numaNodes = topology?.nodes.map((node) => Number(node.ID)) ?? [];
          return [ID, { isHealthy: health === 'Healthy', numaNodes }] as const;
        });
        onList(new Map(entries));
      });
      if (this.#client.isClosed) return;
      onLost(details);
      await new Promise<void>((resolve) => {
        this.#cancelRetry = clock.setTimer(retryDelayMs(failures), resolve);
      });
    }
  }

  /**
   * Calls Allocate for one container. `onNode` translates a host path as the plugin sees it to the real path on the
   * node.
   */
  async allocate(devicesIds: string[], onNode: (path: string) => string): Promise<ContainerEdits> {
    const request = { containerRequests: [{ devicesIds }] };
    const [response] = (await this.#client.call(method.allocate, request, ALLOCATE_TIMEOUT_MS)).containerResponses;
    if (!response) throw new Error('the device plugin returned no result for the container from Allocate');
    return {
      env: response.envs,
      annotations: response.annotations,
      mounts: response.mounts.map(({ containerPath, hostPath, readOnly }) => ({
        containerPath,
        hostPath: onNode(hostPath),
        readOnly,
        propagation: 'private',
      })),
      devices: response.devices.map(({ containerPath, hostPath, permissions }) => ({
        containerPath,
        hostPath: onNode(hostPath),
        permissions,
        readOnly: !permissions.includes('w'),
      })),
      cdiDevices: response.cdiDevices.map(({ name }) => name),
    };
  }

  async preStart(ids: readonly string[]): Promise<void> {
    await this.#client.call(method.preStartContainer, { devicesIds: [...ids] }, PRE_START_TIMEOUT_MS);
  }

  close(): void {
    this.#cancelRetry?.();
    this.#client.close();
  }
}
