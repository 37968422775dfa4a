/** One admitted and encoded object of a bulk create, which needs no quota charge and no allocation. */

import type { ResourceDefinition } from '../../api/definition.ts';
import type { KubernetesObject } from '../../api/types.ts';
import type { Compare, KeyValue } from '../../store/types.ts';
import type { ApiCore } from '../core.ts';
import { objectKey } from '../keys.ts';
import { timedTransact } from '../metrics/store-metrics.ts';
import { noteWritten, type ObjectRecord } from '../object-record.ts';
import { withStoreErrors } from '../store-errors.ts';
import type { RequestContext } from '../types.ts';

export interface Prepared {
  readonly definition: ResourceDefinition;
  readonly namespace: string | undefined;
  readonly name: string;
  /** The stored Namespace as it was when the object was admitted. */
  readonly inside: KeyValue;
  readonly value: Uint8Array;
  /** The decoded value, to cache if a read is likely. */
  readonly object?: KubernetesObject | undefined;
}

/** Writes the object. Returns undefined if the name is taken, or the namespace has changed. */
export async function insertPrepared(
  core: ApiCore,
  context: RequestContext,
  { definition, namespace, name, inside, value, object }: Prepared,
): Promise<ObjectRecord | undefined> {
  const key = objectKey(definition, namespace, name);
  if (object) noteWritten(key, value, object);
  const compare: Compare[] = [
    { key, target: 'version', operator: '=', operand: 0 },
    { key: inside.key, target: 'modRevision', operator: '=', operand: inside.modRevision },
  ];
  const transaction = { compare, success: [{ type: 'put', key, value }] as const };
  const { succeeded, revision } = await withStoreErrors(() =>
    timedTransact(core.store, 'create', definition, transaction, { fenceTerm: context.fenceTerm }),
  );
  return succeeded ? { key, value, revision } : undefined;
}
