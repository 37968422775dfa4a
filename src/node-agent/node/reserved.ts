/**
 * Computes the resources that are not available to pods: the system and kube reservations, the memory of huge pages,
 * and the hard eviction thresholds. Pure.
 */
import { toResources } from '../../api/meta/pod-resources.ts';
import { parseCpuList } from '../../lib/cpu-list.ts';
import type { CpuSettings } from '../cpus/cpu-manager.ts';
import { DEFAULT_THRESHOLDS, type SignalName, thresholdOf } from '../eviction/thresholds.ts';
import type { Machine } from './machine.ts';

/**
 * The same fields as in kubelet's configuration. `systemReserved` and `kubeReserved` map resource names to quantities,
 * for example `{"cpu": "200m", "memory": "500Mi"}`.
 */
export interface ReservationSettings extends CpuSettings {
  readonly systemReserved?: Readonly<Record<string, string>>;
  readonly kubeReserved?: Readonly<Record<string, string>>;
}

export interface Reserved {
  readonly cpuMilli: number;
  readonly memoryBytes: number;
  readonly diskBytes: number;
}

/**
 * Returns the limit on the memory of all pods together, or undefined if no memory is reserved. The eviction threshold
 * lies below it, so that pods are evicted before the kernel kills any. @throws Error for an invalid quantity
 */
export function podsMemoryLimit(machine: Machine, settings: ReservationSettings): number | undefined {
  const withoutThresholds = (of: ReservationSettings) => reservedOf(machine, of, {}).memoryBytes;
  const reservedBytes = withoutThresholds(settings);
  return reservedBytes > withoutThresholds({}) ? machine.memoryBytes - reservedBytes : undefined;
}

/** @throws Error for an invalid quantity */
export function reservedOf(
  machine: Machine,
  { systemReserved, kubeReserved, reservedSystemCPUs, cpuManagerPolicy }: ReservationSettings,
  thresholds: Readonly<Partial<Record<SignalName, string>>> = DEFAULT_THRESHOLDS,
): Reserved {
  const lists = [toResources(systemReserved), toResources(kubeReserved)];
  const sum = (name: string) => lists.reduce((total, list) => total + (list.get(name) ?? 0), 0);
  const kept = (name: SignalName, capacity: number) => thresholdOf(thresholds[name] ?? '0', capacity);
  const hugePageBytes = (machine.hugePages ?? []).reduce((total, { totalBytes }) => total + totalBytes, 0);
  // Reserves one CPU under the static policy if no CPU reservation is set. That CPU stays in the shared pool, so the
  // scheduler must not count it as available to Guaranteed pods.
  const cpuMilli = sum('cpu') || (cpuManagerPolicy === 'static' ? 1000 : 0);
  return {
    cpuMilli: reservedSystemCPUs === undefined ? cpuMilli : parseCpuList(reservedSystemCPUs).length * 1000,
    memoryBytes: sum('memory') + hugePageBytes + kept('memory.available', machine.memoryBytes),
    diskBytes: sum('ephemeral-storage') + kept('nodefs.available', machine.diskBytes),
  };
}
