/**
 * The DRA drivers of this node. During a rolling update a driver has two instances, and the newest connected one is
 * used.
 *
 * The ResourceSlices of a driver that stays disconnected are deleted, so that no more pods are scheduled for its
 * devices. This applies only to drivers that have registered with this agent; slices of other drivers are never
 * deleted.
 */
import type { ResourceSlice } from '../../../api/generated/types/resource-v1.ts';
import { isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { retryDelayMs } from '../../pod/back-off.ts';
import type { ManagerOptions } from '../types.ts';
import { Driver } from './driver.ts';

/** Long enough for a driver to restart, as with kubelet. */
export const SLICE_GRACE_MS = 30_000;
const DRIVER_NAME = /^[a-z\d]([-.a-z\d]{0,61}[a-z\d])?$/i;

export class Drivers {
  /** The names of the drivers that may have ResourceSlices. They are saved in the checkpoint. */
  readonly #known = new Set<string>();
  /** The registered driver instances, oldest first. */
  #instances: Driver[] = [];
  /**
   * The functions that cancel the deletion of a disconnected driver's ResourceSlices, by driver name. An entry can
   * remain after the deletion, which keeps it from being repeated.
   */
  readonly #cleanups = new Map<string, () => void>();
  readonly #options: ManagerOptions;
  readonly #save: () => Promise<void>;
  #stopped = false;

  constructor(options: ManagerOptions, save: () => Promise<void>) {
    this.#options = options;
    this.#save = save;
  }

  get known(): string[] {
    return [...this.#known];
  }

  restore(names: readonly string[]): void {
    for (const name of names) this.#known.add(name);
    this.#planCleanups();
  }

  /**
   * Registers a driver instance, and returns a function that deregisters it. @throws Error when the instance is
   * refused, does not respond, or cannot be saved in the checkpoint
   */
  async register(name: string, services: readonly string[], socket: string): Promise<() => void> {
    if (!DRIVER_NAME.test(name))
      throw new Error(`"${name}" is not a valid driver name; expected a name such as gpu.example.com`);
    const driver = await Driver.connect(name, services, socket, this.#options.clock, () => this.#changed());
    const deregister = () => {
      this.#instances = this.#instances.filter((one) => one !== driver);
      driver.close();
      this.#changed();
    };
    this.#instances.push(driver);
    this.#known.add(name);
    try {
      await this.#save();
    } catch (error) {
      deregister();
      throw error;
    }
    this.#changed();
    return deregister;
  }

  find(name: string): Driver | undefined {
    return this.#instances.findLast((one) => one.name === name && one.isConnected);
  }

  /** @throws Error when the driver is not connected */
  get(name: string): Driver {
    const driver = this.find(name);
    if (driver) return driver;
    throw new Error(`DRA driver ${name} is not registered or has disconnected: check that it runs on this node`);
  }

  stop(): void {
    this.#stopped = true;
    for (const cancel of this.#cleanups.values()) cancel();
    for (const driver of this.#instances) driver.close();
  }

  #changed(): void {
    if (this.#stopped) return;
    this.#planCleanups();
    this.#options.onChange();
  }

  #planCleanups(): void {
    for (const { name, isConnected } of this.#instances) {
      if (!isConnected) continue;
      this.#cleanups.get(name)?.();
      this.#cleanups.delete(name);
    }
    for (const name of this.#known)
      if (!this.find(name) && !this.#cleanups.has(name)) this.#cleanUpIn(SLICE_GRACE_MS, name, 0);
  }

  #cleanUpIn(delayMs: number, name: string, failures: number): void {
    const { clock, logger } = this.#options;
    const isDue = () => !this.#stopped && this.#cleanups.get(name) === cancel;
    const cancel = clock.setTimer(delayMs, () => {
      this.#cleanUp(name, isDue).catch((error) => {
        logger.warn(
          { err: error, driver: name },
          'cannot delete the ResourceSlices of a disconnected DRA driver; will retry',
        );
        if (isDue()) this.#cleanUpIn(retryDelayMs(failures + 1), name, failures + 1);
      });
    });
    this.#cleanups.set(name, cancel);
  }

  async #cleanUp(name: string, isDue: () => boolean): Promise<void> {
    const { api, nodeName, logger } = this.#options;
    const selector = `spec.nodeName=${nodeName},spec.driver=${name}`;
    const slices = await api.list<ResourceSlice>(resources.resourceSlices, selector);
    for (const { metadata } of slices) {
      if (!isDue()) return;
      await api.delete(resources.resourceSlices, { name: metadata?.name ?? '' }, metadata?.uid ?? '').catch((error) => {
        if (!isReason(error, 'NotFound')) throw error;
      });
    }
    logger.info({ driver: name, slices: slices.length }, 'deleted the ResourceSlices of a disconnected DRA driver');
    // Keeps the driver's name while an instance is still registered, because it may reconnect without registering
    // again.
    if (!isDue() || this.#instances.some((one) => one.name === name)) return;
    this.#known.delete(name);
    this.#cleanups.delete(name);
    await this.#save();
  }
}
