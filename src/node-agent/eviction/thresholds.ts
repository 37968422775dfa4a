/** Eviction signals, thresholds and node pressure conditions, as in kubelet's `evictionHard`. Pure. */
import { parseQuantity, unitValue } from '../../api/meta/quantity.ts';

export type SignalName =
  | 'memory.available'
  | 'nodefs.available'
  | 'nodefs.inodesFree'
  | 'imagefs.available'
  | 'imagefs.inodesFree'
  | 'pid.available';

export interface Signal {
  readonly name: SignalName;
  readonly available: number;
  readonly capacity: number;
}

/** The pod resource that a signal measures. */
export type Scarce = 'memory' | 'ephemeral-storage' | 'inodes' | 'pids';

export interface Shortage {
  readonly signal: SignalName;
  readonly scarce: Scarce;
  readonly available: number;
  readonly threshold: number;
}

export interface Pressure {
  readonly memoryPressure: boolean;
  readonly diskPressure: boolean;
  readonly pidPressure: boolean;
}

export const NO_PRESSURE: Pressure = { memoryPressure: false, diskPressure: false, pidPressure: false };

/**
 * Kubelet's defaults without `imagefs.inodesFree`, plus `pid.available`: a node that has run out of PIDs cannot even
 * stop a pod.
 */
export const DEFAULT_THRESHOLDS: Readonly<Partial<Record<SignalName, string>>> = {
  'memory.available': '100Mi',
  'nodefs.available': '10%',
  'nodefs.inodesFree': '5%',
  'imagefs.available': '15%',
  'pid.available': '10%',
};

const SCARCE: Readonly<Record<SignalName, Scarce>> = {
  'memory.available': 'memory',
  'nodefs.available': 'ephemeral-storage',
  'nodefs.inodesFree': 'inodes',
  'imagefs.available': 'ephemeral-storage',
  'imagefs.inodesFree': 'inodes',
  'pid.available': 'pids',
};

export const SIGNAL_NAMES = Object.keys(SCARCE) as readonly SignalName[];

/**
 * Returns the crossed thresholds, memory first because it runs out fastest. `thresholds` are quantities or percentages
 * of the capacity. `margin` returns an amount to add to a signal's threshold.
 */
export function shortages(
  signals: readonly Signal[],
  thresholds: Readonly<Partial<Record<SignalName, string>>>,
  margin: (signal: Signal) => number = () => 0,
): Shortage[] {
  const found = signals.flatMap((signal): Shortage[] => {
    const { name, available, capacity } = signal;
    const text = thresholds[name];
    if (text === undefined || capacity <= 0) return [];
    const threshold = thresholdOf(text, capacity);
    return available < threshold + margin(signal) ? [{ signal: name, scarce: SCARCE[name], available, threshold }] : [];
  });
  return found.sort((a, b) => Number(b.scarce === 'memory') - Number(a.scarce === 'memory'));
}

/** Parses a threshold, which is a quantity or a percentage of the capacity. */
export function thresholdOf(text: string, capacity: number): number {
  return text.endsWith('%') ? (capacity * Number(text.slice(0, -1))) / 100 : unitValue(parseQuantity(text));
}

/** By default, a condition stays set for this long after its cause has cleared, so that it does not flap. */
export const DEFAULT_HOLD_MS = 300_000;

/** For each pressure condition, the last time at which one of its thresholds was found crossed. */
export type LastCaused = Readonly<Record<keyof Pressure, number | undefined>>;

export const NEVER_CAUSED: LastCaused = { memoryPressure: undefined, diskPressure: undefined, pidPressure: undefined };

export function lastCaused(before: LastCaused, short: readonly Shortage[], nowMs: number): LastCaused {
  const now = (...scarce: Scarce[]) => short.some((one) => scarce.includes(one.scarce));
  return {
    memoryPressure: now('memory') ? nowMs : before.memoryPressure,
    diskPressure: now('ephemeral-storage', 'inodes') ? nowMs : before.diskPressure,
    pidPressure: now('pids') ? nowMs : before.pidPressure,
  };
}

export function pressureAt(caused: LastCaused, nowMs: number, holdMs = DEFAULT_HOLD_MS): Pressure {
  const holds = (atMs: number | undefined) => atMs !== undefined && nowMs - atMs < holdMs;
  return {
    memoryPressure: holds(caused.memoryPressure),
    diskPressure: holds(caused.diskPressure),
    pidPressure: holds(caused.pidPressure),
  };
}
