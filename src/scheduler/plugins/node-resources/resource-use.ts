/**
 * A node's allocatable and requested amount of a resource, for scoring. A DeviceClass's resource is counted in devices.
 */
import { amountOf } from '../../cluster/amounts.ts';
import type { NodeInfo } from '../../types.ts';
import { type DeviceView, providingClass } from '../dynamic-resources/device-view.ts';
import { AllocationError, Effort } from '../dynamic-resources/effort.ts';
import { Selectors } from '../dynamic-resources/selectors.ts';

export interface ResourceUse {
  readonly allocatable: number;
  readonly requested: number;
}

export type UseOf = (resource: string, node: NodeInfo) => ResourceUse;

const nothing: ResourceUse = { allocatable: 0, requested: 0 };

export function resourceUse(devices?: DeviceView): UseOf {
  const selectors = new Selectors();
  return (resource, node) => {
    const className = providingClass(resource, node, devices);
    if (!devices || className === undefined)
      return { allocatable: amountOf(node.allocatable, resource), requested: amountOf(node.requested, resource) };
    const own = devices.deviceClass(className)?.spec.selectors ?? [];
    const effort = new Effort();
    try {
      const selected = devices.on(node).devices.filter((one) => selectors.meets(one, own, className, effort));
      return { allocatable: selected.length, requested: selected.filter(({ id }) => devices.usage.isUsed(id)).length };
    } catch (error) {
      // Score the node as if it had none of the resource. The DynamicResources plugin reports the failing selector.
      if (error instanceof AllocationError) return nothing;
      throw error;
    }
  };
}

/** The resources that every pod is assumed to use, whether or not it requests them. */
export const usedByAll: ReadonlySet<string> = new Set(['cpu', 'memory', 'ephemeral-storage']);

/**
 * Returns the utilization including the pod. It is undefined if the node lacks the resource or the pod does not use it,
 * so that GPU usage does not attract pods without a GPU.
 */
export function shareWith(resource: string, wanted: number, node: NodeInfo, useOf: UseOf): number | undefined {
  if (wanted === 0 && !usedByAll.has(resource)) return undefined;
  const { allocatable, requested } = useOf(resource, node);
  return allocatable > 0 ? (requested + wanted) / allocatable : undefined;
}
