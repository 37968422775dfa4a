/** Types and helpers shared by the NodeRestriction rules. */
import { isDeepStrictEqual } from 'node:util';
import type { GroupVersionResource, TypedObject } from '../../../api/types.ts';
import type { Store } from '../../../store/types.ts';
import { objectKey } from '../../keys.ts';
import { decodeLean, recordOf } from '../../object-record.ts';
import type { Authorizer } from '../../types.ts';
import type { AdmissionRequest } from '../types.ts';

export interface NodeRequest {
  readonly request: AdmissionRequest;
  /** The name of the node that sent the request. */
  readonly node: string;
  readonly store: Pick<Store, 'get'>;
  readonly authorizer: Authorizer;
  /** @throws ApiError Forbidden */
  readonly refuse: (why: string) => never;
}

export type NodeRule = (request: NodeRequest) => void | Promise<void>;

export function findStored<T>(
  store: Pick<Store, 'get'>,
  resource: GroupVersionResource,
  namespace: string | undefined,
  name: string,
): T | undefined {
  const item = store.get(objectKey(resource, namespace, name));
  return item && (decodeLean(recordOf(item)) as unknown as T);
}

/** Compares as Kubernetes does: field order is ignored, and an empty list or map equals an absent one. */
export function same(a: unknown, b: unknown): boolean {
  return a === b || isDeepStrictEqual(withoutEmpty(a), withoutEmpty(b));
}

function withoutEmpty(value: unknown): unknown {
  if (value === null || typeof value !== 'object') return value ?? undefined;
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(withoutEmpty);
  const fields = Object.entries(value)
    .map(([name, field]) => [name, withoutEmpty(field)])
    .filter(([, field]) => field !== undefined);
  return fields.length === 0 ? undefined : Object.fromEntries(fields);
}

export function changedLabels(now: TypedObject, before: TypedObject | undefined): string[] {
  const a = before?.metadata?.labels ?? {};
  const b = now.metadata?.labels ?? {};
  return [...new Set([...Object.keys(a), ...Object.keys(b)])].filter((label) => a[label] !== b[label]);
}
