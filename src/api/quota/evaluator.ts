/** Evaluators compute the ResourceQuota usage of the objects of a resource. */
import type { Pod, ScopedResourceSelectorRequirement } from '../generated/types/core-v1.ts';
import type { DeviceClass, ResourceClaim } from '../generated/types/resource-v1.ts';
import type { KubernetesObject } from '../types.ts';
import { type Amounts, one } from './amounts.ts';
import { claimEvaluator } from './claims.ts';
import { resourceClaimEvaluator } from './device-claims.ts';
import { podEvaluator } from './pods.ts';
import { serviceEvaluator } from './services.ts';

export interface QuotaWrite {
  readonly operation: 'CREATE' | 'UPDATE';
  readonly subresource: string | undefined;
  readonly object: KubernetesObject;
  readonly old: KubernetesObject | undefined;
}

/** Other objects on which the usage of a ResourceClaim depends. Pods and claims are those of its namespace. */
export interface QuotaContext {
  deviceClass(name: string): DeviceClass | undefined;
  pod(name: string): Pod | undefined;
  claims(): readonly ResourceClaim[];
}

export interface Evaluator {
  /** Whether the write must be checked against quotas and charged to them. */
  handles(write: QuotaWrite): boolean;
  /** Whether objects of this kind consume the named quota resource. */
  counts(resource: string): boolean;
  usage(object: KubernetesObject, nowMs: number, context?: QuotaContext): Amounts;
  inScope(selector: ScopedResourceSelectorRequirement, object: KubernetesObject): boolean;
  /** Returns why a quota for these resources cannot measure the object, or undefined if it can. */
  problem?(object: KubernetesObject, resources: readonly string[]): string | undefined;
}

const legacyNames: Readonly<Record<string, string>> = {
  configmaps: 'configmaps',
  resourcequotas: 'resourcequotas',
  replicationcontrollers: 'replicationcontrollers',
  secrets: 'secrets',
};

const special: Readonly<Record<string, Evaluator>> = {
  pods: podEvaluator,
  services: serviceEvaluator,
  persistentvolumeclaims: claimEvaluator,
  'resourceclaims.resource.k8s.io': resourceClaimEvaluator,
};

const counters = new Map<string, Evaluator>();
/** Bounds the evaluator cache, which also grows with custom resources. */
const maxCounters = 10_000;

/** Returns the evaluator of a namespaced resource. The default one only counts objects. */
export function evaluatorFor({ group, resource }: { readonly group: string; readonly resource: string }): Evaluator {
  const name = group === '' ? resource : `${resource}.${group}`;
  const found = special[name] ?? counters.get(name);
  if (found) return found;
  const made = objectCounter(name, group === '' ? legacyNames[resource] : undefined);
  if (counters.size >= maxCounters) counters.clear();
  counters.set(name, made);
  return made;
}

function objectCounter(name: string, legacyName: string | undefined): Evaluator {
  const names = [`count/${name}`, ...(legacyName === undefined ? [] : [legacyName])];
  const usage: Amounts = Object.fromEntries(names.map((each) => [each, one]));
  return {
    handles: ({ operation, subresource }) => operation === 'CREATE' && subresource === undefined,
    counts: (resource) => names.includes(resource),
    usage: () => usage,
    inScope: () => false,
  };
}
