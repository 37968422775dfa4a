/** The object fields that the dashboard reads without regard to the kind. */
import type { Metadata } from './table.ts';

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string;
}

export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: boolean;
}

export interface LabelSelector {
  readonly matchLabels?: Readonly<Record<string, string>>;
  readonly matchExpressions?: readonly {
    readonly key: string;
    readonly operator: string;
    readonly values?: readonly string[];
  }[];
}

export interface KubernetesObject {
  readonly metadata: Omit<Metadata, 'ownerReferences'> & {
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly OwnerReference[];
    readonly deletionTimestamp?: string;
  };
  readonly spec?: { readonly selector?: LabelSelector | Readonly<Record<string, string>> };
  readonly status?: { readonly conditions?: readonly Condition[] };
}

/** Whether `a` is an older version of `b`. Responses can arrive out of order. */
export function isOlder(a: KubernetesObject, b: KubernetesObject | undefined): boolean {
  return a.metadata.uid === b?.metadata.uid && Number(a.metadata.resourceVersion) < Number(b?.metadata.resourceVersion);
}
