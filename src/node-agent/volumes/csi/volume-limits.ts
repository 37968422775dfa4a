/**
 * Queries drivers for the node's volume limit periodically, according to `nodeAllocatableUpdatePeriodSeconds` in their
 * CSIDriver.
 */
import type { CSIDriver } from '../../../api/generated/types/storage-v1.ts';
import { Node } from '../../../gen/csi/v1/csi_pb.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { Driver } from './driver.ts';

/**
 * How often the CSIDriver is read again while it sets no update period. A node cannot watch CSIDrivers through its
 * session.
 */
const RECHECK_MS = 300_000;
const MAX_PERIOD_MS = 24 * 3_600_000;
const ANSWER_TIMEOUT_MS = 10_000;

export interface VolumeLimitsOptions {
  readonly about: (driver: string) => Promise<CSIDriver | undefined>;
  /** Called when the limit in a driver's `info` has changed. */
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class VolumeLimits {
  readonly #options: VolumeLimitsOptions;
  /** The polled drivers, each with the function that cancels its timer. */
  readonly #followed = new Map<Driver, (() => void) | undefined>();

  constructor(options: VolumeLimitsOptions) {
    this.#options = options;
  }

  /** Sets the drivers to poll. */
  follow(drivers: readonly Driver[]): void {
    for (const [driver, cancel] of this.#followed) {
      if (drivers.includes(driver)) continue;
      cancel?.();
      this.#followed.delete(driver);
    }
    for (const driver of drivers.filter((one) => !this.#followed.has(one))) {
      this.#followed.set(driver, undefined);
      void this.#update(driver, false);
    }
  }

  /** Reads the driver's volume limit if `isDue`, and schedules the next update. Never rejects. */
  async #update(driver: Driver, isDue: boolean): Promise<void> {
    const { about, clock, logger } = this.#options;
    let delayMs = RECHECK_MS;
    try {
      const seconds = (await about(driver.name))?.spec.nodeAllocatableUpdatePeriodSeconds;
      if (seconds) delayMs = Math.min(seconds * 1000, MAX_PERIOD_MS);
      if (seconds && isDue) await this.#readLimit(driver);
    } catch (error) {
      logger.warn({ err: error, driver: driver.name }, "cannot update the CSI driver's volume limit, will retry");
    }
    if (!this.#followed.has(driver)) return;
    const cancel = clock.setTimer(delayMs, () => void this.#update(driver, true));
    this.#followed.set(driver, cancel);
  }

  async #readLimit({ call, info }: Driver): Promise<void> {
    const { maxVolumesPerNode } = await call(Node.method.nodeGetInfo, {}, ANSWER_TIMEOUT_MS);
    if (maxVolumesPerNode === info.maxVolumesPerNode) return;
    info.maxVolumesPerNode = maxVolumesPerNode;
    this.#options.onChange();
  }
}
