/**
 * The devices of one node: device plugins, DRA drivers and the pod-resources API.
 *
 * On a node without devices, only two listening sockets and a directory watch are active. The code for each part is
 * loaded when a plugin, a client, a pod with a claim or a checkpoint first needs it.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Container, ResourceStatus } from '../../api/generated/types/core-v1.ts';
import type { Resources } from '../../api/meta/pod-resources.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { devicePluginTypes, PluginWatcher, type RegisteredPlugin } from '../plugin-watcher.ts';
import type { WantedPod } from '../pod/types.ts';
import type { KubeletFolder } from '../volumes/kubelet-folder.ts';
import type { DynamicResources } from './dra/index.ts';
import { mergeEdits, NO_EDITS, needsCdi } from './edits.ts';
import type { DevicePlugins } from './plugins/index.ts';
import { reportedDevices, usesClaims } from './requests.ts';
import {
  type ContainerEdits,
  type DeviceAmounts,
  DeviceError,
  type ManagerOptions,
  type NodeAccess,
  type PodDevices,
} from './types.ts';
import { listenOnDemand } from './unix-listener.ts';

const PLUGINS_FILE = 'plugins.json';
const CLAIMS_FILE = 'claims.json';

export interface NodeDevicesOptions {
  readonly nodeName: string;
  readonly folder: KubeletFolder;
  /** The directory for the checkpoints. It is outside the kubelet directory, because plugins mount parts of that. */
  readonly stateDir: string;
  /** @throws Error when the container runtime would ignore CDI devices */
  requireCdi(): Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class NodeDevices implements PodDevices {
  readonly #options: NodeDevicesOptions;
  readonly #closers: (() => unknown)[] = [];
  #node: NodeAccess | undefined;
  #plugins: DevicePlugins | undefined;
  #claims: DynamicResources | undefined;
  #loadingPlugins: Promise<DevicePlugins> | undefined;
  #loadingClaims: Promise<DynamicResources> | undefined;

  constructor(options: NodeDevicesOptions) {
    this.#options = options;
  }

  /**
   * Must be called before any pod is started. A failure to create the sockets is only logged, so that pods without
   * devices still run.
   */
  async start(node: NodeAccess): Promise<void> {
    const { stateDir, logger } = this.#options;
    this.#node = node;
    if (existsSync(join(stateDir, PLUGINS_FILE))) await this.#loadPlugins();
    if (existsSync(join(stateDir, CLAIMS_FILE))) await this.#loadClaims();
    const parts = [this.#acceptPlugins(), this.#watchRegistry(), this.#servePodResources(node)];
    for (const outcome of await Promise.allSettled(parts))
      if (outcome.status === 'rejected')
        logger.error(
          { err: outcome.reason },
          'cannot start the plugin watcher, the device plugin socket or the pod-resources socket',
        );
  }

  /** Closes the sockets and plugin connections. Pods keep their devices. */
  async stop(): Promise<void> {
    (await this.#loadingPlugins)?.stop();
    (await this.#loadingClaims)?.stop();
    await Promise.all(this.#closers.splice(0).map((close) => close()));
  }

  async prepare(pod: WantedPod): Promise<void> {
    await (await this.#pluginsFor(pod))?.prepare(pod).catch((error) => {
      throw new DeviceError('FailedAllocateDevices', error);
    });
    if (!usesClaims(pod)) return;
    await (await this.#loadClaims()).prepare(pod).catch((error) => {
      throw new DeviceError('FailedPrepareDynamicResources', error);
    });
  }

  async editsFor(pod: WantedPod, container: Container): Promise<ContainerEdits | undefined> {
    const ofPlugins = (await (await this.#pluginsFor(pod))?.editsFor(pod, container)) ?? [];
    const cdiDevices = usesClaims(pod) ? await (await this.#loadClaims()).cdiDevicesFor(pod, container) : [];
    if (ofPlugins.length === 0 && cdiDevices.length === 0) return undefined;
    const edits = mergeEdits([...ofPlugins, { ...NO_EDITS, cdiDevices }]);
    if (needsCdi(edits)) await this.#options.requireCdi();
    return edits;
  }

  async release(podUid: string): Promise<void> {
    await this.#plugins?.release(podUid);
    await this.#claims?.release(podUid);
  }

  holds(podUid: string): boolean {
    return this.#plugins?.pods.has(podUid) === true || this.#claims?.pods.has(podUid) === true;
  }

  holders(): string[] {
    return [...new Set([...(this.#plugins?.pods.keys() ?? []), ...(this.#claims?.pods.keys() ?? [])])];
  }

  healthOf(pod: WantedPod, container: Container): ResourceStatus[] {
    return [...(this.#plugins?.healthOf(pod, container) ?? []), ...(this.#claims?.healthOf(pod, container) ?? [])];
  }

  usable(): Resources {
    return this.#plugins?.usable() ?? new Map();
  }

  /**
   * Returns the device plugins' capacity and allocatable amounts for the Node's status. Undefined until the device
   * plugin code has been loaded.
   */
  amounts(): DeviceAmounts | undefined {
    return this.#plugins?.amounts();
  }

  async #acceptPlugins(): Promise<void> {
    const { folder, logger } = this.#options;
    const directory = folder.devicePlugins;
    await mkdir(directory, { recursive: true, mode: 0o750 });
    // Removes the existing sockets, so that running plugins register again. A plugin does so when its own socket
    // disappears or when kubelet.sock appears.
    for (const entry of await readdir(directory, { withFileTypes: true }))
      if (entry.isSocket()) await rm(join(directory, entry.name), { force: true });
    const load = async () => {
      const { registrationServer } = await import('./plugins/registration.ts');
      return registrationServer(await this.#loadPlugins(), directory, logger);
    };
    this.#closers.push(await listenOnDemand(join(directory, 'kubelet.sock'), load, logger));
  }

  async #watchRegistry(): Promise<void> {
    const { folder, clock, logger } = this.#options;
    const watcher = new PluginWatcher<RegisteredPlugin>({
      folder: folder.registrations,
      handles: (type) => devicePluginTypes.includes(type),
      connect: async ({ type, name, supportedVersions }, endpoint) => {
        const registry = type === 'DevicePlugin' ? await this.#loadPlugins() : (await this.#loadClaims()).drivers;
        return { name, close: await registry.register(name, supportedVersions, folder.onNode(endpoint)) };
      },
      clock,
      logger,
    });
    this.#closers.push(() => watcher.stop());
    await watcher.start();
  }

  async #servePodResources({ activePods, exclusiveCpus }: NodeAccess): Promise<void> {
    const { folder, logger } = this.#options;
    await mkdir(folder.podResources, { recursive: true, mode: 0o750 });
    const sources = { activePods, exclusiveCpus, plugins: () => this.#plugins, claims: () => this.#claims };
    const load = async () => (await import('./pod-resources.ts')).podResourcesServer(sources, logger);
    this.#closers.push(await listenOnDemand(join(folder.podResources, 'kubelet.sock'), load, logger));
  }

  async #pluginsFor(pod: WantedPod): Promise<DevicePlugins | undefined> {
    return this.#plugins ?? (reportedDevices(pod).length > 0 ? this.#loadPlugins() : undefined);
  }

  #loadPlugins(): Promise<DevicePlugins> {
    this.#loadingPlugins ??= import('./plugins/index.ts').then(async ({ DevicePlugins }) => {
      const plugins = new DevicePlugins(this.#managerOptions(PLUGINS_FILE));
      await plugins.load();
      this.#plugins = plugins;
      return plugins;
    });
    return this.#loadingPlugins;
  }

  #loadClaims(): Promise<DynamicResources> {
    this.#loadingClaims ??= import('./dra/index.ts').then(async ({ DynamicResources }) => {
      const claims = new DynamicResources(this.#managerOptions(CLAIMS_FILE));
      await claims.load();
      this.#claims = claims;
      return claims;
    });
    return this.#loadingClaims;
  }

  #managerOptions(name: string): ManagerOptions {
    const { nodeName, folder, stateDir, clock, logger } = this.#options;
    const { api, activePods, onChange } = this.#node!;
    return { nodeName, folder, file: join(stateDir, name), api, activePods, onChange, clock, logger };
  }
}
