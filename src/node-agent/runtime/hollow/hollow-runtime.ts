/**
 * A runtime without processes, for scale tests and for hosts that cannot run containers. Pods get IPs from the node's
 * pod CIDR, and are reported as running after roughly the delays measured for containerd. Init containers other than
 * sidecars succeed at once. Any other container runs until it is stopped, unless its command is `sleep SECONDS`, `true`
 * or `false`: it then exits as that program would, so that Jobs make progress.
 */
import { randomUUID } from 'node:crypto';
import type { Clock } from '../../../lib/clock.ts';
import { formatIp, parseIp } from '../../../lib/net/ip-address.ts';
import {
  type ContainerSpec,
  type ExecResult,
  type Listing,
  type Runtime,
  type RuntimeContainer,
  RuntimeError,
  type RuntimeEvent,
  type RuntimeImage,
  type RuntimeStatus,
  runtimeLabels,
  type Sandbox,
  type SandboxSpec,
} from '../runtime.ts';
import type { Delays } from './delays.ts';

const RUN_SANDBOX_MS = 100;
const CREATE_CONTAINER_MS = 26;
const START_CONTAINER_MS = 68;
const STOP_CONTAINER_MS = 46;
/** Duplicated from pod/types.ts, which the runtime layer must not import. */
const KIND_ANNOTATION = 'dev.trimast.container.kind';
/** The exit code of a process that was killed by SIGTERM. */
const TERMINATED_EXIT_CODE = 143;

/** When and how a simulated program exits on its own. */
interface Ending {
  readonly afterMs: number;
  readonly exitCode: number;
}

interface HollowSandbox {
  sandbox: Sandbox;
  readonly ip: string;
}

export interface HollowRuntime extends Runtime {
  /** Sets the IPv4 range for pod IPs. Pods without `hostNetwork` can start only after this call. */
  setPodCidr(podCidr: string): void;
}

export function createHollowRuntime(clock: Clock, delays: Delays): HollowRuntime {
  return new InMemoryRuntime(clock, delays);
}

class InMemoryRuntime implements HollowRuntime {
  readonly kind = 'hollow';
  readonly #clock: Clock;
  readonly #delays: Delays;
  readonly #pods = new Map<
    string,
    { sandboxes: Map<string, HollowSandbox>; containers: Map<string, RuntimeContainer> }
  >();
  readonly #podOf = new Map<string, string>();
  /** The planned exits of containers that have not started yet. */
  readonly #endings = new Map<string, Ending>();
  readonly #watchers = new Set<(event: RuntimeEvent) => void>();
  readonly #usedIps = new Set<string>();
  #range: { base: number; size: number } | undefined;
  #nextIp = 0;

  constructor(clock: Clock, delays: Delays) {
    this.#clock = clock;
    this.#delays = delays;
  }

  setPodCidr(podCidr: string): void {
    const [address = '', bits = '24'] = podCidr.split('/');
    const base = Number(parseIp(address)?.value ?? 0);
    this.#range = { base, size: 2 ** (32 - Number(bits)) };
  }

  async version(): Promise<{ name: string; version: string }> {
    return { name: 'hollow', version: '1' };
  }

  async status(): Promise<RuntimeStatus> {
    const networkReady = this.#range !== undefined;
    return { ready: true, networkReady, message: networkReady ? '' : 'the node has no pod CIDR yet' };
  }

  async list(podUid?: string): Promise<Listing> {
    const pods =
      podUid === undefined ? [...this.#pods.values()] : [this.#pods.get(podUid)].filter((pod) => pod !== undefined);
    return {
      sandboxes: pods.flatMap((pod) => [...pod.sandboxes.values()].map(({ sandbox }) => sandbox)),
      containers: pods.flatMap((pod) => [...pod.containers.values()]),
    };
  }

  async containerStatus(id: string): Promise<RuntimeContainer> {
    return this.#container(id);
  }

  async sandboxIps(id: string): Promise<string[]> {
    const { ip } = this.#sandbox(id);
    return ip === '' ? [] : [ip];
  }

  async runSandbox(spec: SandboxSpec): Promise<string> {
    const ip = spec.namespaces.hostNetwork ? '' : this.#allocateIp();
    await this.#delays.wait(RUN_SANDBOX_MS);
    const id = newId();
    const sandbox: Sandbox = {
      id,
      pod: spec.pod,
      attempt: spec.attempt,
      ready: true,
      createdAtMs: this.#clock.nowMs(),
    };
    let pod = this.#pods.get(spec.pod.uid);
    if (!pod) {
      pod = { sandboxes: new Map(), containers: new Map() };
      this.#pods.set(spec.pod.uid, pod);
    }
    pod.sandboxes.set(id, { sandbox, ip });
    this.#podOf.set(id, spec.pod.uid);
    return id;
  }

  async stopSandbox(id: string): Promise<void> {
    const pod = this.#pods.get(this.#podOf.get(id) ?? '');
    const entry = pod?.sandboxes.get(id);
    if (!pod || !entry) return;
    this.#usedIps.delete(entry.ip);
    pod.sandboxes.set(id, { sandbox: { ...entry.sandbox, ready: false }, ip: '' });
    for (const container of pod.containers.values()) {
      if (container.sandboxId === id && container.state !== 'exited') this.#end(container);
    }
  }

  async removeSandbox(id: string): Promise<void> {
    await this.stopSandbox(id);
    const podUid = this.#podOf.get(id) ?? '';
    const pod = this.#pods.get(podUid);
    pod?.sandboxes.delete(id);
    this.#podOf.delete(id);
    if (pod && pod.sandboxes.size === 0 && pod.containers.size === 0) this.#pods.delete(podUid);
  }

  async createContainer(sandboxId: string, spec: ContainerSpec): Promise<string> {
    await this.#delays.wait(CREATE_CONTAINER_MS);
    this.#sandbox(sandboxId);
    const id = newId();
    const ending = endingOf([...spec.command, ...spec.args]);
    if (ending) this.#endings.set(id, ending);
    this.#put({
      id,
      sandboxId,
      podUid: spec.labels[runtimeLabels.podUid] ?? '',
      name: spec.name,
      attempt: spec.attempt,
      state: 'created',
      createdAtMs: this.#clock.nowMs(),
      startedAtMs: 0,
      finishedAtMs: 0,
      exitCode: 0,
      reason: '',
      message: '',
      image: spec.image,
      imageId: spec.imageId,
      annotations: spec.annotations,
      logPath: '',
    });
    return id;
  }

  async startContainer(id: string): Promise<void> {
    await this.#delays.wait(START_CONTAINER_MS);
    const container = this.#container(id);
    const isInit = container.annotations[KIND_ANNOTATION] === 'init';
    const nowMs = this.#clock.nowMs();
    const started: RuntimeContainer = { ...container, state: 'running', startedAtMs: nowMs };
    // Init containers other than sidecars complete at once; otherwise they would run forever and block their pod.
    this.#put(isInit ? { ...started, state: 'exited', finishedAtMs: nowMs, reason: 'Completed' } : started);
    const ending = this.#endings.get(id);
    this.#endings.delete(id);
    if (ending && !isInit) void this.#delays.wait(ending.afterMs).then(() => this.#exitOnItsOwn(id, ending));
  }

  async updateResources(): Promise<void> {
    // There is no process to limit.
  }

  async stopContainer(id: string, graceMs: number): Promise<void> {
    await this.#delays.wait(Math.min(graceMs, STOP_CONTAINER_MS));
    const container = this.#find(id);
    if (container && container.state !== 'exited') this.#end(container);
  }

  async removeContainer(id: string): Promise<void> {
    this.#pods.get(this.#podOf.get(id) ?? '')?.containers.delete(id);
    this.#podOf.delete(id);
    this.#endings.delete(id);
  }

  async execSync(): Promise<ExecResult> {
    throw new RuntimeError('failed', 'cannot run the command: a hollow node only simulates containers');
  }

  async imageStatus(image: string): Promise<{ id: string }> {
    return { id: image };
  }

  async listImages(): Promise<RuntimeImage[]> {
    return [];
  }

  async removeImage(): Promise<void> {
    // A hollow node stores no images.
  }

  async imageFileSystem(): Promise<{ path: string; usedBytes: number }> {
    return { path: '/', usedBytes: 0 };
  }

  async writableLayers(): Promise<Map<string, { bytes: number; inodes: number }>> {
    return new Map();
  }

  async reopenLog(): Promise<void> {
    // A hollow node writes no logs.
  }

  async pullImage(): Promise<void> {
    return undefined;
  }

  /** Reports only the exits of simulated `sleep`, `true` and `false` commands. */
  watch(onEvent: (event: RuntimeEvent) => void, signal: AbortSignal): void {
    this.#watchers.add(onEvent);
    signal.addEventListener('abort', () => this.#watchers.delete(onEvent), { once: true });
  }

  close(): void {
    this.#pods.clear();
  }

  #exitOnItsOwn(id: string, { exitCode }: Ending): void {
    const container = this.#find(id);
    if (container?.state !== 'running') return;
    this.#end(container, exitCode);
    for (const tell of this.#watchers) tell({ id, kind: 'exited' });
  }

  #end(container: RuntimeContainer, exitCode = TERMINATED_EXIT_CODE): void {
    const reason = exitCode === 0 ? 'Completed' : 'Error';
    this.#put({ ...container, state: 'exited', finishedAtMs: this.#clock.nowMs(), exitCode, reason });
  }

  #put(container: RuntimeContainer): void {
    this.#podOf.set(container.id, container.podUid);
    this.#pods.get(container.podUid)?.containers.set(container.id, container);
  }

  #find(id: string): RuntimeContainer | undefined {
    return this.#pods.get(this.#podOf.get(id) ?? '')?.containers.get(id);
  }

  #container(id: string): RuntimeContainer {
    const container = this.#find(id);
    if (!container) throw new RuntimeError('not-found', `container ${id} no longer exists`);
    return container;
  }

  #sandbox(id: string): HollowSandbox {
    const sandbox = this.#pods.get(this.#podOf.get(id) ?? '')?.sandboxes.get(id);
    if (!sandbox) throw new RuntimeError('not-found', `sandbox ${id} no longer exists`);
    return sandbox;
  }

  /** Allocates round-robin through the range, so that an address is not reused immediately. */
  #allocateIp(): string {
    const range = this.#range;
    if (!range) throw new RuntimeError('failed', 'the node has no pod CIDR yet');
    const usable = range.size - 3;
    for (let tries = 0; tries < usable; tries++) {
      const value = range.base + 2 + (this.#nextIp++ % usable);
      const ip = formatIp({ family: 4, value: BigInt(value) });
      if (this.#usedIps.has(ip)) continue;
      this.#usedIps.add(ip);
      return ip;
    }
    throw new RuntimeError('failed', "the node's pod CIDR has no free address");
  }
}

/** Returns when and how the command exits, or undefined if it runs until it is stopped. */
function endingOf(command: readonly string[]): Ending | undefined {
  const [program, argument = '', ...more] = command;
  if (program === 'true' || program === 'false') return { afterMs: 0, exitCode: program === 'true' ? 0 : 1 };
  const seconds = argument === '' || more.length > 0 ? Number.NaN : Number(argument);
  const isShort = program === 'sleep' && seconds >= 0 && seconds * 1_000 < 2 ** 31;
  return isShort ? { afterMs: seconds * 1_000, exitCode: 0 } : undefined;
}

function newId(): string {
  return (randomUUID() + randomUUID()).replaceAll('-', '');
}
