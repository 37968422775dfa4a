/** Formats committed writes as readable trace lines. */
import type { TypedObject } from '../../src/api/types.ts';
import type { Change } from './history.ts';
import { describe, progressOf, readinessOf, startsDeletion } from './objects.ts';

/** Resources that the trace omits, because their writes are too frequent or do not help to explain a failure. */
const unreported = /^(leases|events|clusterrole|role|serviceaccounts|controllerrevisions|endpoint)/;

interface Parts {
  readonly spec?: {
    nodeName?: string;
    replicas?: number;
    unschedulable?: boolean;
    taints?: { key: string; effect: string }[];
  };
  readonly status?: Record<string, unknown>;
}

function factsOf(object: TypedObject | undefined): Record<string, unknown> {
  const { spec, status } = (object ?? {}) as Parts;
  const { ownerReferences, finalizers } = object?.metadata ?? {};
  const { phase, reason, attached, volumesInUse, disruptionsAllowed, disruptedPods } = status ?? {};
  return {
    owners: ownerReferences?.map(({ kind, name, uid }) => `${kind}/${name} (${uid.slice(0, 4)})`),
    finalizers,
    node: spec?.nodeName,
    replicas: spec?.replicas,
    cordoned: spec?.unschedulable,
    taints: spec?.taints?.filter(({ effect }) => effect === 'NoExecute').map(({ key }) => key),
    ready: object && readinessOf(object as never),
    progress: object && progressOf(object as never)?.reason,
    disrupted: disruptedPods && Object.keys(disruptedPods),
    ...{ phase, reason, attached, volumesInUse, disruptionsAllowed },
  };
}

/**
 * Returns the trace line for a write. Returns undefined if its resource is omitted, or for an update that neither
 * changes a traced field nor starts a deletion.
 */
export function traceLine(change: Change, deleters: readonly string[]): string | undefined {
  const { resource, revision, before, after } = change;
  if (unreported.test(resource)) return undefined;
  const old = factsOf(before);
  const changed = Object.entries(after ? factsOf(after) : {})
    .filter(([name, value]) => String(value ?? '') !== String(old[name] ?? ''))
    .map(([name, value]) => `${name}=${String(value ?? '')}`);
  const words = [
    ...(before ? [] : ['created']),
    ...(startsDeletion(change) ? [`deleted by ${deleters.join(' or ') || 'its namespace or definition'}`] : []),
    ...(after ? changed : ['removed']),
  ];
  return words.length > 0 ? `#${revision} ${describe((after ?? before)!)}: ${words.join(' ')}` : undefined;
}
