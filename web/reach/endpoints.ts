/** Lists a Service's endpoints, and explains why some are not ready. Pure. */
import type { Condition } from '../api/object.ts';

export interface Slice {
  readonly endpoints?: readonly {
    readonly addresses: readonly string[];
    readonly conditions?: { readonly ready?: boolean; readonly serving?: boolean; readonly terminating?: boolean };
    readonly nodeName?: string;
    readonly targetRef?: { readonly kind?: string; readonly name?: string };
  }[];
}

export interface Pod {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string };
  readonly spec?: { readonly nodeName?: string };
  readonly status?: {
    readonly phase?: string;
    readonly podIP?: string;
    readonly conditions?: readonly Condition[];
    readonly containerStatuses?: readonly {
      readonly name: string;
      readonly ready: boolean;
      readonly state?: Readonly<Record<string, { readonly reason?: string; readonly message?: string }>>;
    }[];
  };
}

export interface Endpoint {
  readonly address: string;
  /** The pod's name, or an empty string if the endpoint does not refer to a pod. */
  readonly pod: string;
  readonly node: string;
  readonly isReady: boolean;
  /** Why the endpoint is not ready. Empty if it is ready. */
  readonly why: string;
}

/**
 * Returns the endpoints, unready ones first. `pods` are those that the Service selects. An unfinished pod that is in no
 * slice, such as one without an address, is listed as not ready.
 */
export function describeEndpoints(slices: readonly Slice[], pods: readonly Pod[]): Endpoint[] {
  const byName = new Map(pods.map((pod) => [pod.metadata.name, pod]));
  const told = slices.flatMap(({ endpoints }) => endpoints ?? []);
  const known = told.map(({ addresses, conditions = {}, nodeName = '', targetRef }): Endpoint => {
    const pod = targetRef?.kind === 'Pod' ? (targetRef.name ?? '') : '';
    const isReady = conditions.ready !== false;
    const why = isReady ? '' : conditions.terminating ? 'terminating' : reasonOf(byName.get(pod));
    return { address: addresses[0] ?? '', pod, node: nodeName, isReady, why };
  });
  const names = new Set(known.map(({ pod }) => pod));
  const others = pods
    .filter(({ metadata, status }) => !names.has(metadata.name) && !/^(Succeeded|Failed)$/.test(status?.phase ?? ''))
    .map((pod): Endpoint => {
      const { metadata, spec, status } = pod;
      return {
        ...{ address: status?.podIP ?? '', pod: metadata.name, node: spec?.nodeName ?? '', isReady: false },
        why: reasonOf(pod),
      };
    });
  return [...known, ...others].sort((a, b) => Number(a.isReady) - Number(b.isReady));
}

function reasonOf(pod: Pod | undefined): string {
  if (!pod) return 'no matching pod was found';
  const { spec, status = {}, metadata } = pod;
  if (metadata.deletionTimestamp) return 'terminating';
  const conditionOf = (type: string) => status.conditions?.find((one) => one.type === type);
  if (!spec?.nodeName) return conditionOf('PodScheduled')?.message ?? 'not scheduled yet';
  const container = status.containerStatuses?.find(({ ready }) => !ready);
  if (!container) return conditionOf('Ready')?.message ?? 'starting';
  const { waiting, terminated } = container.state ?? {};
  const trouble = waiting ?? terminated;
  if (trouble) return `container ${container.name}: ${[trouble.reason, trouble.message].filter(Boolean).join(', ')}`;
  return `container ${container.name} is running, but its readiness or startup probe is not passing`;
}
