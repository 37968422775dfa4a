/**
 * ComponentStatus is computed for each read. The scheduler and controllers are not separate processes, so the only
 * component is the replicated store. It is healthy if this master can confirm a read with a quorum.
 */
import type { ResourceDefinition } from '../../api/definition.ts';
import { ApiError } from '../../api/status.ts';
import { encodeForStorage } from '../../api/storage-codec.ts';
import type { ObjectStore } from '../../store/types.ts';
import type { ObjectRecord } from '../object-record.ts';
import { awaitFreshness } from '../resource-version.ts';

export const componentName = 'store';

export function isComponentStatus({ group, resource }: ResourceDefinition): boolean {
  return resource === 'componentstatuses' && group === '';
}

export async function componentStatus(store: ObjectStore, signal: AbortSignal | undefined): Promise<ObjectRecord> {
  const health = await awaitFreshness(store, { kind: 'linearizable' }, signal).then(
    () => ({ status: 'True', message: 'ok' }),
    (error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      return { status: 'False', error: error.message };
    },
  );
  const conditions = [{ type: 'Healthy', ...health }];
  const object = { apiVersion: 'v1', kind: 'ComponentStatus', metadata: { name: componentName }, conditions };
  return { value: encodeForStorage(object), revision: store.revision };
}
