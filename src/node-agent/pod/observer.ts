/**
 * What the runtime has of one pod. A listing is cheap and asked anew each time; details of a container change only with its state, so they
 * are asked once per state. Only that a container was killed for memory may be known a moment after its end.
 */

import { type Runtime, type RuntimeContainer, RuntimeError, type Sandbox } from '../runtime/runtime.ts';
import type { PodStorage } from '../volumes/pod-storage.ts';
import { logTail } from './log-tail.ts';
import { allContainers, type WantedPod } from './types.ts';

export interface RuntimeObservation {
  readonly sandboxes: readonly Sandbox[];
  readonly containers: readonly RuntimeContainer[];
  readonly ips: readonly string[];
  readonly terminationMessages: ReadonlyMap<string, string>;
}

export const NOTHING_OBSERVED: RuntimeObservation = {
  sandboxes: [],
  containers: [],
  ips: [],
  terminationMessages: new Map(),
};

/** Exit code after SIGKILL. */
const KILLED = 137;
/** Exit code after SIGTERM. */
const TERMINATED = 143;
const MAX_ASKED_AGAIN = 3;

export class PodObserver {
  readonly #runtime: Runtime;
  readonly #storage: PodStorage;
  #containers = new Map<string, RuntimeContainer>();
  #messages = new Map<string, string>();
  readonly #askedAgain = new Map<string, number>();
  #ips: { sandboxId: string; ips: string[] } | undefined;
  /** Made or started just now: its details are asked beside the next listing instead of after it. */
  #expected: { readonly sandboxId?: string; readonly containerId?: string } = {};

  constructor(runtime: Runtime, storage: PodStorage) {
    this.#runtime = runtime;
    this.#storage = storage;
  }

  /** What the next observation is going to find new. */
  expect(expected: { readonly sandboxId?: string; readonly containerId?: string }): void {
    this.#expected = expected;
  }

  /** @throws RuntimeError when the runtime does not answer. */
  async observe(pod: WantedPod): Promise<RuntimeObservation> {
    const { sandboxId, containerId } = this.#expected;
    this.#expected = {};
    const [listing, ips, started] = await Promise.all([
      this.#runtime.list(pod.metadata.uid),
      // Without an answer they are asked again below, where a failure is one.
      sandboxId === undefined ? undefined : this.#runtime.sandboxIps(sandboxId).catch(() => undefined),
      containerId === undefined ? undefined : this.#details(containerId).catch(() => undefined),
    ]);
    if (sandboxId !== undefined && ips) this.#ips = { sandboxId, ips };
    if (started) this.#containers.set(started.id, started);
    const sandboxes = listing.sandboxes.toSorted((a, b) => b.attempt - a.attempt || b.createdAtMs - a.createdAtMs);
    const containers = new Map<string, RuntimeContainer>();
    const messages = new Map<string, string>();
    for (const summary of listing.containers) {
      const known = this.#containers.get(summary.id);
      const isKnown = known?.state === summary.state && !this.#mayLearnMore(known);
      const container = isKnown ? known : await this.#unlessInterrupted(pod, await this.#details(summary.id));
      if (!container) continue;
      containers.set(summary.id, container);
      if (container.state !== 'exited') continue;
      messages.set(summary.id, this.#messages.get(summary.id) ?? (await this.#terminationMessage(pod, container)));
    }
    this.#containers = containers;
    for (const id of this.#askedAgain.keys()) if (!containers.has(id)) this.#askedAgain.delete(id);
    this.#messages = messages;
    return {
      sandboxes,
      containers: [...containers.values()],
      ips: await this.#sandboxIps(sandboxes[0]),
      terminationMessages: messages,
    };
  }

  /** A program that exits with 0 because its node shuts down has not done its work. */
  async #unlessInterrupted(pod: WantedPod, container: RuntimeContainer | undefined) {
    if (container?.state !== 'exited' || container.exitCode !== 0) return container;
    const spec = allContainers(pod).find(({ name }) => name === container.name);
    const restarts = (spec?.restartPolicy ?? pod.spec.restartPolicy ?? 'Always') === 'Always';
    if (restarts || !(await this.#storage.wasInterrupted?.(container))) return container;
    return {
      ...container,
      exitCode: TERMINATED,
      reason: 'NodeShutdown',
      message: 'Stopped because the node shut down',
    };
  }

  #mayLearnMore({ id, state, exitCode, reason }: RuntimeContainer): boolean {
    if (state !== 'exited' || exitCode !== KILLED || reason === 'OOMKilled') return false;
    const times = this.#askedAgain.get(id) ?? 0;
    this.#askedAgain.set(id, times + 1);
    return times < MAX_ASKED_AGAIN;
  }

  async #details(id: string): Promise<RuntimeContainer | undefined> {
    try {
      return await this.#runtime.containerStatus(id);
    } catch (error) {
      // Removed since it was listed.
      if (error instanceof RuntimeError && error.code === 'not-found') return undefined;
      throw error;
    }
  }

  async #sandboxIps(sandbox: Sandbox | undefined): Promise<string[]> {
    if (!sandbox?.ready) return [];
    if (this.#ips?.sandboxId !== sandbox.id) {
      this.#ips = { sandboxId: sandbox.id, ips: await this.#runtime.sandboxIps(sandbox.id) };
    }
    return this.#ips.ips;
  }

  async #terminationMessage(pod: WantedPod, container: RuntimeContainer): Promise<string> {
    const text = await this.#storage.terminationMessage(pod.metadata.uid, container.name, container.attempt);
    if (text !== '' || container.exitCode === 0) return text;
    const spec = allContainers(pod).find(({ name }) => name === container.name);
    return spec?.terminationMessagePolicy === 'FallbackToLogsOnError' ? logTail(container.logPath) : '';
  }
}
