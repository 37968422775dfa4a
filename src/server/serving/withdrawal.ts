/**
 * Withdraws a stopping master's endpoint, and waits a limited time for the nodes to stop routing pods to its API port.
 */
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Clock } from '../../lib/clock.ts';

/** The longest wait for the withdrawal. A leader of an earlier version never withdraws an endpoint. */
export const withdrawalTimeoutMs = 4_000;
/** The time allowed for the change to reach the nodes' rules. */
export const propagationMs = 1_000;
const pollMs = 25;

export interface WithdrawalOptions {
  /** The IP address of this master's endpoint, or undefined if it has none. */
  readonly address: string | undefined;
  /** The EndpointSlice `default/kubernetes` in the local replica. */
  readonly readSlice: () => Promise<EndpointSlice | undefined>;
  /** Returns false if no leader can write the change, as when all masters stop together. */
  readonly hasOtherLeader: () => boolean;
  readonly clock: Clock;
}

/**
 * Withdraws the endpoint of a leader that is about to hand over, because its successor is initially too busy to do so
 * in time. Any successor, even of an earlier version, restores the endpoint later. The last ready endpoint is never
 * withdrawn.
 */
export async function withdrawEndpoint(client: ApiClient, address: string | undefined): Promise<void> {
  const key = { namespace: 'default', name: 'kubernetes' };
  const slice = await client.get<EndpointSlice>(resources.endpointSlices, key, { resourceVersion: '0' });
  const ready = (slice.endpoints ?? []).filter(({ conditions }) => conditions?.ready !== false);
  const own = ready.find(({ addresses }) => addresses[0] === address);
  if (!own || ready.length === 1) return;
  const endpoints = slice.endpoints.map((one) => (one === own ? { ...one, conditions: { ready: false } } : one));
  await client.update(resources.endpointSlices, { ...slice, endpoints });
}

/**
 * Waits until the endpoint is withdrawn and the nodes have had time to see that. Returns false if it is still ready, so
 * that connections from pods may fail, and true at once if no endpoint is found.
 */
export async function awaitWithdrawal(options: WithdrawalOptions): Promise<boolean> {
  const { address, readSlice, hasOtherLeader, clock } = options;
  const deadlineMs = clock.monotonicMs() + withdrawalTimeoutMs;
  for (;;) {
    const own = (await readSlice())?.endpoints?.find(({ addresses }) => addresses[0] === address);
    if (!own) return true;
    if (own.conditions?.ready === false) break;
    if (!hasOtherLeader() || clock.monotonicMs() >= deadlineMs) return false;
    await sleep(pollMs, { clock });
  }
  await sleep(propagationMs, { clock });
  return true;
}
