/**
 * Repairs Service allocations that a manual edit, a restore or an older version left inconsistent. It reserves
 * addresses and node ports that a Service uses without a reservation, and releases orphaned reservations. Each repair
 * is a transaction that succeeds only if the observed state is unchanged.
 */
import { randomUUID } from 'node:crypto';
import type { Service } from '../../api/generated/types/core-v1.ts';
import type { IPAddress } from '../../api/generated/types/networking-v1.ts';
import { encodeForStorage } from '../../api/storage-codec.ts';
import { resources } from '../../api/types.ts';
import type { LeaderContext } from '../../client/types.ts';
import { runPeriodically } from '../../lib/async/run-periodically.ts';
import { Slices } from '../../lib/async/time-slices.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { type KeyValue, type ObjectStore, prefixEnd, type Transaction } from '../../store/types.ts';
import { collectionRange, objectKey } from '../keys.ts';
import { decodeLean, recordOf } from '../object-record.ts';
import { ipAddresses, ipAddressObject, managedBy, managedByLabel } from './ip-address-object.ts';
import { holderOf, nodePortKey, nodePortPrefix, portsOf } from './node-ports.ts';
import { addressesOf } from './service-allocator.ts';

const intervalMs = 60_000;
const linearizableTimeoutMs = 5_000;

/** Checks immediately and then once a minute, until leadership is lost. */
export async function repairServiceAllocations(
  { term, signal }: LeaderContext,
  store: ObjectStore,
  clock: Clock,
  logger: Logger,
): Promise<void> {
  await runPeriodically({ intervalMs, clock, signal }, async () => {
    try {
      await store.linearizable({ signal, timeoutMs: linearizableTimeoutMs });
      for (const { reason, transaction } of await repairs(store, clock.nowMs())) {
        const { succeeded } = await store.transact(transaction, { fenceTerm: term, signal });
        if (succeeded) logger.warn({ reason }, 'repaired the address or node port allocation of a Service');
      }
    } catch (error) {
      if (!signal.aborted)
        logger.warn({ err: error }, 'could not check or repair the address and node port allocations of Services');
    }
  });
}

export interface Repair {
  readonly reason: string;
  readonly transaction: Transaction;
}

/** Returns the repairs that this replica's state needs. */
export async function repairs(store: ObjectStore, nowMs: number): Promise<Repair[]> {
  const found: Repair[] = [];
  const held = new Set<string>();
  const slices = new Slices();
  for (const item of store.range(collectionRange(resources.services, undefined)).items) {
    if (slices.due) await slices.next();
    const service = decodeLean(recordOf(item)) as unknown as Service;
    const who = `${service.metadata?.namespace}/${service.metadata?.name}`;
    const claim = (key: string, what: string, value: () => Uint8Array): void => {
      held.add(`${key}=${who}`);
      if (store.get(key)) return;
      found.push({
        reason: `${what} of Service ${who} was not reserved`,
        transaction: {
          compare: [unchanged(item), { key, target: 'version', operator: '=', operand: 0 }],
          success: [{ type: 'put', key, value: value() }],
        },
      });
    };
    for (const address of addressesOf(service)) {
      const make = () => encodeForStorage(ipAddressObject(address, service, randomUUID(), nowMs));
      claim(objectKey(ipAddresses, undefined, address), `address ${address}`, make);
    }
    for (const port of new Set(portsOf(service)))
      claim(nodePortKey(port), `node port ${port}`, () => holderOf(service));
  }
  const release = (item: KeyValue, who: string, what: string): void => {
    if (held.has(`${item.key}=${who}`)) return;
    const [namespace = '', name = ''] = who.split('/');
    const holder = objectKey(resources.services, namespace, name);
    const seen = store.get(holder);
    found.push({
      reason: `${what} was reserved for Service ${who}, which does not exist or does not use it`,
      transaction: {
        compare: [
          unchanged(item),
          { key: holder, target: 'modRevision', operator: '=', operand: seen?.modRevision ?? 0 },
        ],
        success: [{ type: 'delete', key: item.key }],
      },
    });
  };
  for (const item of store.range(collectionRange(ipAddresses, undefined)).items) {
    if (slices.due) await slices.next();
    const { metadata, spec } = decodeLean(recordOf(item)) as unknown as IPAddress;
    const parent = spec?.parentRef;
    if (metadata?.labels?.[managedByLabel] !== managedBy || parent?.resource !== 'services' || parent.group) continue;
    release(item, `${parent.namespace}/${parent.name}`, `address ${metadata.name}`);
  }
  for (const item of store.range({ key: nodePortPrefix, end: prefixEnd(nodePortPrefix) }).items)
    release(item, Buffer.from(item.value).toString(), `node port ${item.key.slice(nodePortPrefix.length)}`);
  return found;
}

function unchanged({ key, modRevision }: KeyValue) {
  return { key, target: 'modRevision', operator: '=', operand: modRevision } as const;
}
