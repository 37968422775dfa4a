/** The health that one DRA driver reports for its devices. A report that is not renewed in time expires. */
import type { ResourceHealth } from '../../../api/generated/types/core-v1.ts';
import type { Clock } from '../../../lib/clock.ts';

const DEFAULT_TIMEOUT_S = 30;
/** Caps the expiry timer at one day. A Node.js timer cannot be longer than about 24 days. */
const MAX_TIMER_MS = 86_400_000;
/** The limit of `ResourceHealth.message`. */
const MAX_MESSAGE_BYTES = 1024;
const MAX_DEVICES = 65_536;
/** Health names, indexed by the numeric value of the `HealthStatus` enum. */
const HEALTH = ['Unknown', 'Healthy', 'Unhealthy'];

export type Health = Omit<ResourceHealth, 'resourceID'>;

export interface HealthReport {
  readonly device?: { readonly poolName: string; readonly deviceName: string } | undefined;
  readonly health: number;
  readonly healthCheckTimeoutSeconds: bigint;
  readonly message: string;
}

export class DeviceHealth {
  readonly #devices = new Map<string, { readonly value: Health; readonly expiresAtMs: number }>();
  readonly #clock: Clock;
  readonly #onChange: () => void;
  #cancelExpiry: (() => void) | undefined;

  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  of(pool: string, device: string): Health {
    return this.#devices.get(`${pool} ${device}`)?.value ?? { health: 'Unknown' };
  }

  update(reports: readonly HealthReport[]): void {
    const nowMs = this.#clock.monotonicMs();
    let hasChanged = false;
    for (const { device, health, healthCheckTimeoutSeconds: timeoutS, message } of reports) {
      const key = `${device?.poolName} ${device?.deviceName}`;
      const before = this.#devices.get(key)?.value;
      if (!before && this.#devices.size >= MAX_DEVICES) continue;
      const value = { health: HEALTH[health] ?? 'Unknown', ...(message !== '' && { message: truncated(message) }) };
      hasChanged ||= before?.health !== value.health || before.message !== value.message;
      const expiresAtMs = nowMs + (timeoutS > 0n ? Number(timeoutS) : DEFAULT_TIMEOUT_S) * 1000;
      this.#devices.set(key, { value, expiresAtMs });
    }
    let nextMs = nowMs + MAX_TIMER_MS;
    for (const [key, { expiresAtMs }] of this.#devices) {
      if (expiresAtMs <= nowMs) hasChanged = this.#devices.delete(key);
      else nextMs = Math.min(nextMs, expiresAtMs);
    }
    this.#cancelExpiry?.();
    if (this.#devices.size > 0) this.#cancelExpiry = this.#clock.setTimer(nextMs - nowMs, () => this.update([]));
    if (hasChanged) this.#onChange();
  }

  clear(): void {
    this.#cancelExpiry?.();
    if (this.#devices.size === 0) return;
    this.#devices.clear();
    this.#onChange();
  }
}

function truncated(message: string): string {
  if (Buffer.byteLength(message) <= MAX_MESSAGE_BYTES) return message;
  const { read } = new TextEncoder().encodeInto(message, new Uint8Array(MAX_MESSAGE_BYTES - '...'.length));
  return `${message.slice(0, read)}...`;
}
