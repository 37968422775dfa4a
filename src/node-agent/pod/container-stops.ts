/**
 * Tracks the containers of one pod that are being stopped. A stop lasts until the container exits, so it runs
 * concurrently with the worker's loop.
 */

import { sleep } from '../../lib/async/sleep.ts';
import { retryDelayMs } from './back-off.ts';
import type { CurrentPod } from './current-pod.ts';
import type { Stop } from './plan.ts';
import { stopContainer } from './stop-container.ts';

export class ContainerStops {
  readonly #pod: CurrentPod;
  readonly #running = new Map<string, { deadlineMs: number }>();

  constructor(pod: CurrentPod) {
    this.#pod = pod;
  }

  /** The stops in progress, by container ID. The container is killed at the deadline. */
  get running(): ReadonlyMap<string, { readonly deadlineMs: number }> {
    return this.#running;
  }

  /**
   * Resolves when the container has exited or the stop has failed. A call while the container is already being stopped
   * sets a new deadline and skips the preStop hook.
   */
  async stop({ id, name, graceMs, message }: Stop): Promise<void> {
    const { runtime, clock, logger } = this.#pod.context;
    const isHurry = this.#running.has(id);
    const entry = { deadlineMs: clock.nowMs() + graceMs };
    this.#running.set(id, entry);
    const why = message === 'Stopping container' ? `Stopping container ${name}` : message;
    this.#pod.event('Normal', 'Killing', why, name);
    const container = isHurry ? undefined : this.#pod.container(name);
    const onHookFailure = (reason: string) =>
      this.#pod.event('Warning', 'FailedPreStopHook', `PreStopHook failed: ${reason}`, name);
    try {
      const target = { runtime, containerId: id, container, podIp: this.#pod.ips[0] ?? '' };
      await stopContainer({ target, graceMs, clock, onHookFailure });
    } catch (error) {
      logger.warn({ err: error, pod: this.#pod.name, container: name }, 'cannot stop the container, will retry');
      // Waits before the retry; otherwise the loop would spin while the runtime is down.
      await sleep(retryDelayMs(1), { clock });
    }
    if (this.#running.get(id) === entry) this.#running.delete(id);
    this.#pod.changed();
  }
}
