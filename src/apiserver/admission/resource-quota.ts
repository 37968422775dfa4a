/**
 * Enforces ResourceQuotas. The transaction that stores an object also charges the quotas and checks that the charged
 * ones are unchanged. Concurrent writes on different masters therefore cannot use the same remaining quota, and a
 * failed write is never charged. The quota controller releases usage, such as that of deleted objects.
 */
import type { Pod, ResourceQuota } from '../../api/generated/types/core-v1.ts';
import type { DeviceClass, ResourceClaim } from '../../api/generated/types/resource-v1.ts';
import { planCharge, QuotaRefusal } from '../../api/quota/charge.ts';
import { evaluatorFor, type QuotaContext, type QuotaWrite } from '../../api/quota/evaluator.ts';
import { ApiError } from '../../api/status.ts';
import { encodeForStorage } from '../../api/storage-codec.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Store } from '../../store/types.ts';
import { forbidden } from '../errors.ts';
import { collectionRange, objectKey } from '../keys.ts';
import { decodeFresh, decodeShared, recordOf } from '../object-record.ts';
import { linearizableTimeoutMs } from '../resource-version.ts';
import { withStoreErrors } from '../store-errors.ts';
import type { AdmissionPlugin, AdmissionRequest, TransactionPart } from './types.ts';

const resourceQuotas = { group: '', resource: 'resourcequotas' };
/** The maximum number of writes that may wait for one namespace's quotas on this replica. */
const maxWaiting = 2_000;
/** These resources are transient and do not count against a quota. */
const ignored = new Set(['/events', 'events.k8s.io/events', '/bindings']);

type QuotaStore = Pick<Store, 'range' | 'linearizable'>;

export function resourceQuota(store: QuotaStore, clock: Clock): AdmissionPlugin {
  const turns = new Turns();
  return {
    name: 'ResourceQuota',
    handles: ({ definition, operation }) =>
      definition.namespaced &&
      (operation === 'CREATE' || operation === 'UPDATE') &&
      !ignored.has(`${definition.group}/${definition.resource}`),
    treatsAlike: ({ charge }) => charge === undefined,
    validate(request) {
      const { namespace, definition, subresource, operation, object, oldObject: old } = request;
      if (namespace === undefined || !object || request.kind) return;
      const evaluator = evaluatorFor(definition.stored ?? definition);
      const write: QuotaWrite = { operation: operation === 'CREATE' ? 'CREATE' : 'UPDATE', subresource, object, old };
      if (!evaluator.handles(write) || store.range(collectionRange(resourceQuotas, namespace)).items.length === 0)
        return;
      request.charge = {
        enter: () => turns.enter(namespace, request),
        plan: () => planPart(store, request, namespace, write, clock.nowMs()),
      };
    },
  };
}

async function planPart(
  store: QuotaStore,
  request: AdmissionRequest,
  namespace: string,
  write: QuotaWrite,
  nowMs: number,
): Promise<TransactionPart> {
  const { definition, name, signal } = request;
  const evaluator = evaluatorFor(definition.stored ?? definition);
  const attempt = (): TransactionPart => {
    const { items } = store.range(collectionRange(resourceQuotas, namespace));
    const quotas = items.map((item) => decodeShared(recordOf(item)) as KubernetesObject & ResourceQuota);
    const charged = planCharge(quotas, evaluator, write, nowMs, contextOf(store, namespace));
    return {
      compare: charged.map(({ quota }) => {
        const item = items[quotas.indexOf(quota as KubernetesObject & ResourceQuota)]!;
        return { key: item.key, target: 'modRevision', operator: '=', operand: item.modRevision };
      }),
      success: charged.map(({ quota, used }) => {
        const item = items[quotas.indexOf(quota as KubernetesObject & ResourceQuota)]!;
        const fresh = decodeFresh(recordOf(item));
        fresh.status = { ...(fresh.status as object), used };
        const key = objectKey(resourceQuotas, namespace, quota.metadata?.name ?? '');
        return { type: 'put', key, value: encodeForStorage(fresh) };
      }),
    };
  };
  try {
    return attempt();
  } catch (error) {
    if (!(error instanceof QuotaRefusal)) throw error;
  }
  // This replica may lag and miss released usage, so catch up and try again before rejecting.
  await withStoreErrors(() => store.linearizable({ signal, timeoutMs: linearizableTimeoutMs }));
  try {
    return attempt();
  } catch (error) {
    if (error instanceof QuotaRefusal) throw forbidden(definition, name, error.message);
    throw error;
  }
}

function contextOf(store: QuotaStore, namespace: string): QuotaContext {
  const read = <T>(range: Parameters<QuotaStore['range']>[0]) =>
    store.range(range).items.map((item) => decodeShared(recordOf(item)) as unknown as T);
  return {
    deviceClass: (name) => read<DeviceClass>({ key: objectKey(resources.deviceClasses, undefined, name) })[0],
    pod: (name) => read<Pod>({ key: objectKey(resources.pods, namespace, name) })[0],
    claims: () => read<ResourceClaim>(collectionRange(resources.resourceClaims, namespace)),
  };
}

/**
 * Serializes this replica's writes that are charged to a namespace's quotas. Concurrent writes would conflict on the
 * quota objects and have to retry.
 */
class Turns {
  readonly #last = new Map<string, { readonly done: Promise<void>; waiting: number }>();

  async enter(namespace: string, { definition, name, signal }: AdmissionRequest): Promise<() => void> {
    const before = this.#last.get(namespace);
    const waiting = (before?.waiting ?? 0) + 1;
    if (waiting > maxWaiting) {
      const what = `${definition.resource} "${name}"`;
      throw new ApiError(
        'TooManyRequests',
        `${what}: too many writes are waiting to be checked against the resource quotas of namespace ${namespace}`,
        {
          retryAfterSeconds: 1,
        },
      );
    }
    const { promise, resolve } = Promise.withResolvers<void>();
    const own = { done: promise, waiting };
    this.#last.set(namespace, own);
    const leave = () => {
      if (this.#last.get(namespace) === own) this.#last.delete(namespace);
      else {
        const last = this.#last.get(namespace);
        if (last) last.waiting--;
      }
      resolve();
    };
    await before?.done;
    // The client has given up, so skip the write and let the next one proceed.
    if (signal?.aborted) {
      leave();
      throw new ApiError('Timeout', 'request did not complete within requested timeout');
    }
    return leave;
  }
}
