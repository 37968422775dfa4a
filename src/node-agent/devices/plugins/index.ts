/**
 * Allocates the devices of device plugins to pods.
 *
 * Invariants: a device belongs to at most one pod; its assignment is on disk before a container gets it; a pod keeps
 * its devices until it is released, whatever happens to the plugin or the agent.
 */
import type { Container, ResourceStatus } from '../../../api/generated/types/core-v1.ts';
import { isExtendedResource } from '../../../api/meta/extended-resources.ts';
import type { Resources } from '../../../api/meta/pod-resources.ts';
import { canonicalQuantity } from '../../../api/meta/quantity.ts';
import { KeyedSemaphore } from '../../../lib/async/keyed-semaphore.ts';
import { isSidecar, type WantedPod } from '../../pod/types.ts';
import { Checkpoint } from '../checkpoint.ts';
import { extendedRequests, reportedDevices, startOrder } from '../requests.ts';
import type { ContainerEdits, DeviceAmounts, ManagerOptions } from '../types.ts';
import { chooseDevices } from './choose.ts';
import { Inventory, type Resource } from './inventory.ts';
import { Plugin } from './plugin.ts';

const API_VERSION = 'v1beta1';
/** Matches a qualified name. The API server would reject the Node's whole status if a resource name did not match. */
const RESOURCE_NAME =
  /^(?=[^/]{1,244}\/)([a-z\d]([-a-z\d]*[a-z\d])?(\.(?!\/)|\/))+[A-Za-z\d]([-\w.]{0,61}[A-Za-z\d])?$/;

/** The devices of one resource that one container has. */
export interface Assignment {
  readonly container: string;
  readonly resource: string;
  readonly ids: readonly string[];
  readonly edits: ContainerEdits;
  readonly needsPreStart: boolean;
}

interface State {
  readonly resources: readonly string[];
  /** The assignments of each pod, by pod UID. */
  readonly pods: Readonly<Record<string, readonly Assignment[]>>;
}

export class DevicePlugins {
  readonly #options: ManagerOptions;
  readonly #inventory: Inventory;
  readonly #checkpoint: Checkpoint<State>;
  readonly #pods = new Map<string, readonly Assignment[]>();
  /**
   * The pods whose devices were allocated during this agent process. Earlier allocations may have been lost in a
   * reboot.
   */
  readonly #allocated = new Set<string>();
  /** One allocation at a time for each resource. */
  readonly #turns = new KeyedSemaphore();

  constructor(options: ManagerOptions) {
    this.#options = options;
    this.#inventory = new Inventory(options.clock, options.logger, options.onChange);
    this.#checkpoint = new Checkpoint<State>(options.file, () => ({
      resources: [...this.resources.keys()],
      pods: Object.fromEntries(this.#pods),
    }));
  }

  async load(): Promise<void> {
    await this.#checkpoint.load(({ resources, pods }) => {
      for (const resource of resources) this.#inventory.add(resource);
      for (const [uid, assignments] of Object.entries(pods)) this.#pods.set(uid, [...assignments]);
    });
    const { problem } = this.#checkpoint;
    if (problem)
      this.#options.logger.error(
        { err: problem },
        'device plugins are disabled, because their checkpoint file cannot be read',
      );
  }

  stop(): void {
    this.#inventory.stop();
  }

  get resources(): ReadonlyMap<string, Resource> {
    return this.#inventory.resources;
  }

  /** The assignments of each pod, by pod UID. */
  get pods(): ReadonlyMap<string, readonly Assignment[]> {
    return this.#pods;
  }

  /**
   * Registers a plugin, and returns a function that deregisters it. @throws Error when the plugin is refused, does not
   * respond, or cannot be saved in the checkpoint
   */
  async register(resource: string, versions: readonly string[], socket: string): Promise<() => void> {
    if (!versions.includes(API_VERSION))
      throw new Error(
        `the device plugin offers ${versions.join(', ') || 'no API version'}, but this node needs ${API_VERSION}`,
      );
    if (!isExtendedResource(resource) || resource.split('/').length !== 2 || !RESOURCE_NAME.test(resource))
      throw new Error(`"${resource}" is not a valid extended resource name; expected a name such as example.com/gpu`);
    const plugin = await Plugin.connect(socket);
    try {
      this.#inventory.add(resource);
      // Saves the resource before it is advertised, so that after an agent restart its pods wait for the plugin.
      await this.#checkpoint.save();
    } catch (error) {
      plugin.close();
      throw error;
    }
    return this.#inventory.attach(resource, plugin);
  }

  async prepare(pod: WantedPod): Promise<void> {
    if (this.#allocated.has(pod.metadata.uid)) return;
    const resources = new Set(startOrder(pod).flatMap((container) => this.#resourcesOf(pod, container)));
    for (const resource of resources) await this.#allocate(pod, resource);
    if (resources.size > 0) this.#allocated.add(pod.metadata.uid);
  }

  async editsFor(pod: WantedPod, container: Container): Promise<ContainerEdits[]> {
    const edits: ContainerEdits[] = [];
    for (const resource of this.#resourcesOf(pod, container)) {
      const find = () => this.assignments(pod, container).find((one) => one.resource === resource);
      // Allocates a missing assignment: the pod started before the resource had a plugin, or the checkpoint was lost.
      if (!find()) await this.#allocate(pod, resource);
      const assignment = find()!;
      if (assignment.needsPreStart)
        await withResourceInErrors(resource, () => this.#inventory.connected(resource).plugin.preStart(assignment.ids));
      edits.push(assignment.edits);
    }
    return edits;
  }

  async release(podUid: string): Promise<void> {
    if (!this.#pods.delete(podUid)) return;
    this.#allocated.delete(podUid);
    this.#options.onChange();
    // Only logs a failed write, so that a full disk does not block the pod's deletion. The stale entry is harmless,
    // because the next agent process releases it again.
    await this.#checkpoint
      .save()
      .catch((err) => this.#options.logger.warn({ err }, 'cannot write the device checkpoint'));
  }

  assignments({ metadata }: WantedPod, { name }: Container): Assignment[] {
    return this.#pods.get(metadata.uid)?.filter(({ container }) => container === name) ?? [];
  }

  healthOf(pod: WantedPod, container: Container): ResourceStatus[] {
    return this.assignments(pod, container).map(({ resource, ids }) => {
      const { devices, isConnected } = this.resources.get(resource) ?? {};
      const health = (id: string) => (devices?.get(id)?.isHealthy ? 'Healthy' : 'Unhealthy');
      return {
        name: resource,
        resources: ids.map((id) => ({ resourceID: id, health: isConnected ? health(id) : 'Unknown' })),
      };
    });
  }

  usable(): Resources {
    const connected = [...this.resources].filter(([, { isConnected }]) => isConnected);
    return new Map(
      connected.map(([name, resource]) => [name, this.#held(name).union(new Set(healthyIds(resource))).size]),
    );
  }

  amounts(): DeviceAmounts {
    const list = (count: (resource: Resource) => number) =>
      Object.fromEntries([...this.resources].map(([name, one]) => [name, canonicalQuantity(String(count(one)))]));
    return { capacity: list(({ devices }) => devices.size), allocatable: list((one) => healthyIds(one).length) };
  }

  /**
   * Returns the container's requested resources that device plugins provide. @throws Error when the container requests
   * an extended resource and the checkpoint is unreadable
   */
  #resourcesOf(pod: WantedPod, container: Container): string[] {
    const requested = extendedRequests(pod, container).map(([name]) => name);
    if (requested.length > 0 && this.#checkpoint.problem) throw this.#checkpoint.problem;
    return requested.filter(
      (name) => this.resources.has(name) || reportedDevices(pod).some((one) => one.resource === name),
    );
  }

  #held(resource: string, exceptPod?: string): Set<string> {
    const recorded = [...this.#pods].flatMap(([uid, assignments]) => (uid === exceptPod ? [] : assignments));
    const isUnrecorded = ({ metadata: { uid } }: WantedPod) => uid !== exceptPod && !this.#pods.has(uid);
    const others = [...recorded, ...this.#options.activePods().filter(isUnrecorded).flatMap(reportedDevices)];
    return new Set(others.flatMap((one) => (one.resource === resource ? one.ids : [])));
  }

  #allocate(pod: WantedPod, resource: string): Promise<void> {
    const { uid } = pod.metadata;
    const work = async () => {
      const assigned = await this.#assign(pod, resource);
      const before = this.#pods.get(uid);
      this.#pods.set(uid, [...(before ?? []).filter((one) => one.resource !== resource), ...assigned]);
      try {
        await this.#checkpoint.save();
      } catch (error) {
        if (before) this.#pods.set(uid, before);
        else this.#pods.delete(uid);
        throw error;
      }
    };
    return withResourceInErrors(resource, () => this.#turns.run(resource, work));
  }

  async #assign(pod: WantedPod, resource: string): Promise<Assignment[]> {
    const { plugin, devices } = this.#inventory.connected(resource);
    const before = [...(this.#pods.get(pod.metadata.uid) ?? []), ...reportedDevices(pod)];
    const requests = startOrder(pod).flatMap((container) => {
      const count = new Map(extendedRequests(pod, container)).get(resource);
      const runsToCompletion = !pod.spec.containers.includes(container) && !isSidecar(container);
      const previous = before.find((one) => one.container === container.name && one.resource === resource)?.ids ?? [];
      return count === undefined ? [] : { container: container.name, count, runsToCompletion, previous };
    });
    const held = this.#held(resource, pod.metadata.uid);
    const free = healthyIds({ devices, isConnected: true }).filter((id) => !held.has(id));
    const assigned: Assignment[] = [];
    for (const [index, ids] of (await chooseDevices(requests, free, plugin.prefer)).entries()) {
      // One call per container, as in kubelet: some plugins handle only the first request of a call.
      const edits = await plugin.allocate(ids, (path) => this.#options.folder.onNode(path));
      assigned.push({
        container: requests[index]!.container,
        resource,
        ids,
        edits,
        needsPreStart: plugin.needsPreStart,
      });
    }
    return assigned;
  }
}

export function healthyIds({ devices, isConnected }: Resource): string[] {
  return isConnected ? [...devices].flatMap(([id, { isHealthy }]) => (isHealthy ? id : [])) : [];
}

async function withResourceInErrors(resource: string, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    throw new Error(`resource ${resource}: ${(error as Error).message}`);
  }
}
