/**
 * Tracks the extended resources that device plugins provide, and the devices of each.
 *  A resource is never removed, because a pod that requests an unknown extended resource would be started without a
 *  device.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../lib/clock.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { DeviceList, Plugin } from './plugin.ts';

/** The devices of a lost plugin count as capacity for this long, as with kubelet. */
export const CAPACITY_GRACE_MS = 5 * 60_000;
const MAX_RESOURCES = 256;

export interface Resource {
  readonly devices: DeviceList;
  /** Whether the plugin has sent a device list on a stream that is still open. */
  readonly isConnected: boolean;
}

interface Entry {
  devices: DeviceList;
  isConnected: boolean;
  plugin?: Plugin;
  cancelExpiry?: () => void;
}

export class Inventory {
  readonly #entries = new Map<string, Entry>();
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #onChange: () => void;
  #stopped = false;

  constructor(clock: Clock, logger: Logger, onChange: () => void) {
    this.#clock = clock;
    this.#logger = logger;
    this.#onChange = onChange;
  }

  get resources(): ReadonlyMap<string, Resource> {
    return this.#entries;
  }

  /** Adds the resource unless it is known. @throws Error when the node has too many resources */
  add(resource: string): void {
    if (this.#entries.has(resource)) return;
    if (this.#entries.size >= MAX_RESOURCES)
      throw new Error(`a node can have at most ${MAX_RESOURCES} device plugin resources`);
    this.#entries.set(resource, { devices: new Map(), isConnected: false });
  }

  /** Returns the resource's plugin and devices. @throws Error when the plugin is not connected */
  connected(resource: string): { plugin: Plugin; devices: DeviceList } {
    const { plugin, devices, isConnected } = this.#entries.get(resource) ?? {};
    if (plugin && devices && isConnected) return { plugin, devices };
    throw new Error('its device plugin is not registered or has disconnected: check that the plugin runs on this node');
  }

  /**
   * Attaches the plugin to a resource that was already added, replacing any previous plugin. Returns a function that
   * detaches it.
   */
  attach(resource: string, plugin: Plugin): () => void {
    const entry = this.#entries.get(resource)!;
    entry.plugin?.close();
    this.#lose(resource, entry, 'another instance has registered');
    entry.plugin = plugin;
    if (this.#stopped) plugin.close();
    const onList = (devices: DeviceList) => {
      if (entry.isConnected && isDeepStrictEqual(devices, entry.devices)) return;
      entry.cancelExpiry?.();
      entry.devices = devices;
      entry.isConnected = true;
      const healthy = [...devices.values()].filter(({ isHealthy }) => isHealthy).length;
      this.#logger.info({ resource, devices: devices.size, healthy }, 'devices listed');
      this.#onChange();
    };
    void plugin.follow(this.#clock, onList, (why) => this.#lose(resource, entry, why));
    return () => {
      plugin.close();
      if (entry.plugin === plugin) this.#lose(resource, entry, 'its socket is gone');
    };
  }

  stop(): void {
    this.#stopped = true;
    for (const { plugin, cancelExpiry } of this.#entries.values()) {
      plugin?.close();
      cancelExpiry?.();
    }
  }

  #lose(resource: string, entry: Entry, why: string): void {
    if (!entry.isConnected || this.#stopped) return;
    entry.isConnected = false;
    entry.cancelExpiry = this.#clock.setTimer(CAPACITY_GRACE_MS, () => {
      entry.devices = new Map();
      this.#onChange();
    });
    this.#logger.warn({ resource, why }, 'device plugin disconnected');
    this.#onChange();
  }
}
