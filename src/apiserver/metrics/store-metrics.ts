/** Metrics for writes to the store, under kube-apiserver's names for etcd requests. */
import type { ResourceDefinition } from '../../api/definition.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import type { ObjectStore, Transaction, TransactionResult, WriteOptions } from '../../store/types.ts';

const labels = ['operation', 'group', 'resource'];
const durations = metrics.histogram({
  name: 'etcd_request_duration_seconds',
  help: 'Time from proposing a write to its result on this replica. Reads are served from memory and not counted.',
  labels,
  buckets: [0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60],
});
const requests = metrics.counter({ name: 'etcd_requests_total', help: 'Writes proposed.', labels });
const errors = metrics.counter({
  name: 'etcd_request_errors_total',
  help: 'Proposed writes that failed with an error or an unknown outcome.',
  labels,
});

type Operation = 'create' | 'update' | 'delete';

/** The cached series for one kind and operation. Errors are rare, so their series is not cached. */
interface Series {
  readonly requests: ReturnType<typeof requests.with>;
  readonly durations: ReturnType<typeof durations.with>;
}

const known = new WeakMap<ResourceDefinition, Partial<Record<Operation, Series>>>();

function seriesOf(operation: Operation, definition: ResourceDefinition): Series {
  const ofKind = known.get(definition) ?? {};
  if (ofKind[operation]) return ofKind[operation];
  const { group, resource } = definition;
  const series = {
    requests: requests.with(operation, group, resource),
    durations: durations.with(operation, group, resource),
  };
  known.set(definition, { ...ofKind, [operation]: series });
  return series;
}

/** See {@link ObjectStore.transact}. */
export async function timedTransact(
  store: ObjectStore,
  operation: Operation,
  definition: ResourceDefinition,
  transaction: Transaction,
  options: WriteOptions,
): Promise<TransactionResult> {
  const startedMs = performance.now();
  const series = seriesOf(operation, definition);
  series.requests.add();
  try {
    return await store.transact(transaction, options);
  } catch (error) {
    errors.with(operation, definition.group, definition.resource).add();
    throw error;
  } finally {
    series.durations.observe((performance.now() - startedMs) / 1000);
  }
}
