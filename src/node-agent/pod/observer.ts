/**
 * Observes one pod's state in the runtime. Listing is cheap and done every time. A container's details are normally
 * fetched once per state. After a SIGKILL they are fetched a few more times, because the runtime may report an OOM kill
 * a moment after the exit.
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
  readonly #oomRechecks = new Map<string, number>();
  #ips: { sandboxId: string; ips: string[] } | undefined;
  /**
   * The sandbox or container that was just created or started. Its details are fetched in parallel with the next
   * listing.
   */
  #expected: { readonly sandboxId?: string; readonly containerId?: string } = {};

  constructor(runtime: Runtime, storage: PodStorage) {
    this.#runtime = runtime;
    this.#storage = storage;
  }

  /**
   * Names a new sandbox or container, so that the next observation fetches its details in parallel with the listing.
   */
  expect(expected: { readonly sandboxId?: string; readonly containerId?: string }): void {
    this.#expected = expected;
  }

  /** @throws RuntimeError when the runtime does not respond. */
  async observe(pod: WantedPod): Promise<RuntimeObservation> {
    const { sandboxId, containerId } = this.#expected;
    this.#expected = {};
    const [listing, ips, started] = await Promise.all([
      this.#runtime.list(pod.metadata.uid),
      // Errors are ignored here: the calls are repeated below, where they do fail the observation.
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
      const isKnown = known?.state === summary.state && !this.#shouldRecheckOom(known);
      const container = isKnown ? known : await this.#unlessInterrupted(pod, await this.#details(summary.id));
      if (!container) continue;
      containers.set(summary.id, container);
      if (container.state !== 'exited') continue;
      messages.set(summary.id, this.#messages.get(summary.id) ?? (await this.#terminationMessage(pod, container)));
    }
    this.#containers = containers;
    for (const id of this.#oomRechecks.keys()) if (!containers.has(id)) this.#oomRechecks.delete(id);
    this.#messages = messages;
    return {
      sandboxes,
      containers: [...containers.values()],
      ips: await this.#sandboxIps(sandboxes[0]),
      terminationMessages: messages,
    };
  }

  /**
   * Reports a container that exited with 0 because of a node shutdown as failed, because it has not finished its work.
   * Containers with restart policy Always are left unchanged.
   */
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

  #shouldRecheckOom({ id, state, exitCode, reason }: RuntimeContainer): boolean {
    if (state !== 'exited' || exitCode !== KILLED || reason === 'OOMKilled') return false;
    const times = this.#oomRechecks.get(id) ?? 0;
    this.#oomRechecks.set(id, times + 1);
    return times < MAX_ASKED_AGAIN;
  }

  async #details(id: string): Promise<RuntimeContainer | undefined> {
    try {
      return await this.#runtime.containerStatus(id);
    } catch (error) {
      // The container was removed after it was listed.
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
