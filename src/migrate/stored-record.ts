/** Keeps the record of the source's workloads in a ConfigMap of the target. */
import type { ConfigMap } from '../api/generated/types/core-v1.ts';
import { isReason } from '../api/status.ts';
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { MigrationError } from './model.ts';
import { emptyRecord, type SourceRecord } from './plan/record.ts';

const keyOf = (sourceId: string) => ({ namespace: 'kube-system', name: `trimast-migrate-${sourceId}` });

export async function loadRecord(target: ApiClient, sourceId: string): Promise<SourceRecord> {
  const key = keyOf(sourceId);
  try {
    const { data } = await target.get<ConfigMap>(resources.configMaps, key);
    return { ...emptyRecord, ...JSON.parse(data?.['record.json'] ?? '{}') };
  } catch (cause) {
    if (isReason(cause, 'NotFound')) return emptyRecord;
    throw new MigrationError(`cannot read the ConfigMap ${key.namespace}/${key.name} of the target`, { cause });
  }
}

export async function saveRecord(target: ApiClient, sourceId: string, record: SourceRecord): Promise<void> {
  const key = keyOf(sourceId);
  const configMap = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: key,
    data: { 'record.json': JSON.stringify(record) },
  };
  await target.patch(resources.configMaps, key, 'apply', configMap, undefined, {
    fieldManager: 'trimast-migrate',
    force: true,
  });
}
