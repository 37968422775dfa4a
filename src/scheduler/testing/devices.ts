/** Devices, their class and claims for tests, as drivers and users write them. */
import type {
  DeviceClaim,
  DeviceClass,
  DeviceRequest,
  DeviceTaintRule,
  DeviceTaintSelector,
  ExactDeviceRequest,
  ResourceClaim,
  ResourceSlice,
} from '../../api/generated/types/resource-v1.ts';

export const driver = 'gpu.example.com';
const apiVersion = 'resource.k8s.io/v1';

export const gpuClass: DeviceClass = {
  apiVersion,
  kind: 'DeviceClass',
  metadata: { name: 'gpu' },
  spec: { selectors: [{ cel: { expression: `device.driver == "${driver}"` } }] },
};

/** Returns a single-node pool whose devices `gpu-0`, `gpu-1`, … have these models. */
export function gpusOf(
  node: string,
  models: readonly string[],
  spec: Partial<ResourceSlice['spec']> = {},
): ResourceSlice {
  const devices = models.map((model, index) => ({ name: `gpu-${index}`, attributes: { model: { string: model } } }));
  const pool = { name: node, generation: 1, resourceSliceCount: 1 };
  return {
    apiVersion,
    kind: 'ResourceSlice',
    metadata: { name: node },
    spec: { driver, nodeName: node, pool, devices, ...spec },
  };
}

/** Returns a request for `count` GPUs. Without `model`, any model matches. */
export function gpus(count: number | 'All', model?: string): ExactDeviceRequest {
  const expression = `device.attributes["${driver}"].model == "${model}"`;
  return {
    deviceClassName: 'gpu',
    ...(count === 'All' ? { allocationMode: count } : { count }),
    ...(model && { selectors: [{ cel: { expression } }] }),
  };
}

/** Returns a ResourceClaim. The keys of `wanted` are the request names. */
export function claimOf(
  name: string,
  wanted: Record<string, ExactDeviceRequest | Record<string, ExactDeviceRequest>>,
  more: DeviceClaim = {},
): ResourceClaim {
  const requests = Object.entries(wanted).map(
    ([name, one]): DeviceRequest =>
      typeof one.deviceClassName === 'string'
        ? { name, exactly: one as ExactDeviceRequest }
        : { name, firstAvailable: Object.entries(one).map(([name, alternative]) => ({ ...alternative, name })) },
  );
  return {
    apiVersion,
    kind: 'ResourceClaim',
    metadata: { namespace: 'default', name },
    spec: { devices: { requests, ...more } },
  };
}

/** Returns a rule whose name and taint key are `broken`. */
export function taintRule(effect: string, deviceSelector: DeviceTaintSelector | undefined): DeviceTaintRule {
  const spec = { deviceSelector, taint: { key: 'broken', effect } };
  return { apiVersion, kind: 'DeviceTaintRule', metadata: { name: 'broken' }, spec };
}
