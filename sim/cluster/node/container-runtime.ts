/**
 * A fake container runtime that starts no processes. Its containers survive an agent crash, but not a power failure. A
 * container with the command `sleep N` exits after N seconds.
 */
import {
  type ContainerSpec,
  type Listing,
  type PodRef,
  type Runtime,
  type RuntimeContainer,
  RuntimeError,
  type RuntimeEvent,
  runtimeLabels,
  type Sandbox,
  type SandboxSpec,
} from '../../../src/node-agent/runtime/runtime.ts';
import { sleep } from '../runtime/host.ts';
import type { Machine } from './machine.ts';

const killedExitCode = 137;
const stubbornChance = 0.25;

export class ContainerRuntime implements Runtime {
  readonly kind = 'fake';
  readonly #machine: Machine;
  readonly #sandboxes = new Map<string, Sandbox>();
  readonly #containers = new Map<string, RuntimeContainer>();
  readonly #commands = new Map<string, readonly string[]>();
  /** The containers that ignore SIGTERM, and so use their whole grace period. */
  readonly #stubborn = new Set<string>();
  #lastId = 0;
  #notify: (event: RuntimeEvent) => void = () => undefined;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  runningPods(): PodRef[] {
    const running = [...this.#containers.values()].filter(({ state }) => state === 'running');
    return running.map(({ sandboxId }) => this.#sandboxes.get(sandboxId)!.pod);
  }

  powerOff(): void {
    for (const id of this.#sandboxes.keys()) this.#endSandbox(id);
  }

  async list(podUid?: string): Promise<Listing> {
    return {
      sandboxes: [...this.#sandboxes.values()].filter(({ pod }) => (podUid ?? pod.uid) === pod.uid),
      containers: [...this.#containers.values()].filter((one) => (podUid ?? one.podUid) === one.podUid),
    };
  }

  async runSandbox({ pod, attempt, annotations }: SandboxSpec): Promise<string> {
    await this.#work(300);
    const id = String(++this.#lastId);
    this.#sandboxes.set(id, { id, pod, attempt, annotations, ready: true, createdAtMs: Date.now() });
    return id;
  }

  async sandboxIps(id: string): Promise<string[]> {
    return this.#sandboxes.get(id)?.ready ? [`10.${this.#machine.id}.${Number(id) >> 8}.${Number(id) & 255}`] : [];
  }

  async stopSandbox(id: string): Promise<void> {
    this.#stopping(({ sandboxId }) => sandboxId === id);
    this.#endSandbox(id);
  }

  async removeSandbox(id: string): Promise<void> {
    this.#stopping(({ sandboxId }) => sandboxId === id);
    this.#endSandbox(id);
    this.#sandboxes.delete(id);
    for (const container of this.#containers.values())
      if (container.sandboxId === id) this.#containers.delete(container.id);
  }

  async createContainer(sandboxId: string, spec: ContainerSpec): Promise<string> {
    const { name, attempt, image, imageId, annotations, labels, command } = spec;
    const id = String(++this.#lastId);
    this.#commands.set(id, command);
    if (this.#machine.world.prng.chance(stubbornChance)) this.#stubborn.add(id);
    this.#containers.set(id, {
      ...{ id, sandboxId, name, attempt, image, imageId, annotations, podUid: labels[runtimeLabels.podUid]! },
      ...{ state: 'created', createdAtMs: Date.now(), startedAtMs: 0, finishedAtMs: 0 },
      ...{ exitCode: 0, reason: '', message: '', logPath: '' },
    });
    return id;
  }

  async startContainer(id: string): Promise<void> {
    await this.#work(300);
    const { world } = this.#machine;
    const container = await this.containerStatus(id);
    world.exclusion.starting(this.#machine, this.#sandboxes.get(container.sandboxId)!.pod);
    this.#containers.set(id, { ...container, state: 'running', startedAtMs: Date.now() });
    const [program, seconds] = this.#commands.get(id)!;
    if (program === 'sleep') world.events.at(Number(seconds) * 1_000, () => this.#exit(id, 0));
  }

  async stopContainer(id: string, graceMs: number): Promise<void> {
    this.#stopping((container) => container.id === id);
    await (this.#stubborn.has(id) ? sleep(graceMs) : this.#work(Math.min(graceMs, 3_000)));
    this.#exit(id, killedExitCode);
  }

  async removeContainer(id: string): Promise<void> {
    this.#stopping((container) => container.id === id);
    this.#containers.delete(id);
  }

  async containerStatus(id: string): Promise<RuntimeContainer> {
    const container = this.#containers.get(id);
    if (!container) throw new RuntimeError('not-found', `container ${id} is gone`);
    return container;
  }

  watch(onEvent: (event: RuntimeEvent) => void): void {
    const lane = this.#machine.lane!;
    this.#notify = (event) => lane.at(1, () => onEvent(event));
  }

  readonly version = async () => ({ name: 'simulated', version: '1' });
  readonly status = async () => ({ ready: true, networkReady: true, message: '' });
  readonly imageStatus = async (id: string) => ({ id });
  readonly listImages = async () => [];
  readonly imageFileSystem = async () => ({ path: '/', usedBytes: 0 });
  readonly writableLayers = async () => new Map();
  readonly execSync = () => Promise.reject(new RuntimeError('failed', 'a simulated container has no processes'));
  async pullImage(): Promise<void> {}
  async removeImage(): Promise<void> {}
  async updateResources(): Promise<void> {}
  async reopenLog(): Promise<void> {}
  close(): void {}

  #work(mostMs: number): Promise<void> {
    return sleep(this.#machine.world.prng.integer(0, mostMs));
  }

  /** Notifies the `Exclusion` invariant that the agent is about to stop the running containers that match. */
  #stopping(matches: (container: RuntimeContainer) => boolean): void {
    for (const container of this.#containers.values())
      if (container.state === 'running' && matches(container))
        this.#machine.world.exclusion.stopping(this.#machine, container.podUid);
  }

  #endSandbox(id: string): void {
    const sandbox = this.#sandboxes.get(id);
    if (sandbox) this.#sandboxes.set(id, { ...sandbox, ready: false });
    for (const container of this.#containers.values())
      if (container.sandboxId === id) this.#exit(container.id, killedExitCode);
  }

  #exit(id: string, exitCode: number): void {
    const container = this.#containers.get(id);
    if (!container || container.state === 'exited') return;
    const reason = exitCode === 0 ? 'Completed' : 'Error';
    const finishedAtMs = this.#machine.world.wallMs;
    this.#containers.set(id, { ...container, state: 'exited', finishedAtMs, exitCode, reason });
    this.#notify({ id, kind: 'exited' });
  }
}
