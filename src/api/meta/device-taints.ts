/** Device identifiers, device taints and tolerations, and the selection of devices by DeviceTaintRules. */
import type { DeviceTaint, DeviceTaintRule, DeviceToleration } from '../generated/types/resource-v1.ts';

/** The DeviceTaintRule resource. API servers before Kubernetes 1.37 do not serve it in v1. */
export const deviceTaintRules = { group: 'resource.k8s.io', version: 'v1', resource: 'devicetaintrules' } as const;

export interface DeviceName {
  readonly driver: string;
  readonly pool: string;
  readonly device: string;
}

export const deviceId = ({ driver, pool, device }: DeviceName): string => `${driver}/${pool}/${device}`;

/** Whether the toleration matches the taint. A toleration's empty key or effect matches every key or effect. */
export function toleratesDeviceTaint({ key, operator, value, effect }: DeviceToleration, taint: DeviceTaint): boolean {
  if ((effect && effect !== taint.effect) || (key && key !== taint.key)) return false;
  return operator === 'Exists' || (value ?? '') === (taint.value ?? '');
}

/**
 * Whether the taint is NoSchedule or NoExecute and is not tolerated. An unknown effect, which a newer API server may
 * have accepted, counts as `None`.
 */
export function preventsAllocation(taint: DeviceTaint, tolerations: readonly DeviceToleration[] = []): boolean {
  if (taint.effect !== 'NoSchedule' && taint.effect !== 'NoExecute') return false;
  return !tolerations.some((toleration) => toleratesDeviceTaint(toleration, taint));
}

/** An empty selector selects every device, an absent one none. */
export function ruleSelects({ spec: { deviceSelector } }: DeviceTaintRule, name: DeviceName): boolean {
  if (!deviceSelector) return false;
  const { driver = name.driver, pool = name.pool, device = name.device } = deviceSelector;
  return driver === name.driver && pool === name.pool && device === name.device;
}

/** DeviceTaintRules indexed by pool. A health monitor may write one rule per device, so there can be thousands. */
export class TaintRules {
  readonly #byPool: ReadonlyMap<string | undefined, readonly DeviceTaintRule[]>;

  constructor(rules: readonly DeviceTaintRule[] = []) {
    this.#byPool = Map.groupBy(rules, ({ spec }) => spec.deviceSelector?.pool);
  }

  selecting(name: DeviceName): DeviceTaintRule[] {
    if (this.#byPool.size === 0) return [];
    const candidates = [...(this.#byPool.get(name.pool) ?? []), ...(this.#byPool.get(undefined) ?? [])];
    return candidates.filter((rule) => ruleSelects(rule, name));
  }
}
