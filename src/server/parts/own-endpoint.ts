/**
 * Moves clients away from a master that is shutting down: withdraws its endpoint from the Service `kubernetes`, and
 * waits so that load balancers and nodes notice.
 */
import { isIPv6 } from 'node:net';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { systemClock } from '../../lib/clock.ts';
import { firstServiceAddress } from '../kubernetes-service.ts';
import { splitAddress } from '../load-config.ts';
import { MasterResolver } from '../resolve-masters.ts';
import { awaitWithdrawal, withdrawEndpoint } from '../serving/withdrawal.ts';
import type { Api } from './api.ts';
import type { Consensus } from './consensus.ts';
import type { Members } from './members.ts';
import type { MasterContext } from './part.ts';

/**
 * The minimum pause between draining and stopping, which gives load balancers time to see that this master is no longer
 * ready.
 */
const drainNoticeMs = 500;
const resolveTimeoutMs = 500;
const ownWithdrawalTimeoutMs = 1_000;
/**
 * How long to keep waiting while no other leader is known, because an election or another master's shutdown may cause
 * that briefly.
 */
const leaderlessPatienceMs = 500;

/**
 * Withdraws the leader's own endpoint from the Service `kubernetes`. Never rejects and waits only briefly, because the
 * next leader withdraws the endpoint if this fails.
 */
export async function withdrawAsLeader(context: MasterContext, members: Members, client: ApiClient): Promise<void> {
  const withdrawn = ownAddress(context, members)
    .then((address) => withdrawEndpoint(client, address))
    .catch((error: Error) =>
      context.logger.info(
        { reason: error.message },
        "could not withdraw the leader's endpoint from the Service default/kubernetes",
      ),
    );
  await Promise.race([withdrawn, sleep(ownWithdrawalTimeoutMs, { ref: false })]);
}

export async function awaitClientsMoved(
  context: MasterContext,
  { raft }: Consensus,
  members: Members,
  { client }: Api,
): Promise<void> {
  const notice = sleep(drainNoticeMs);
  let otherLeaderSeenMs = systemClock.monotonicMs();
  const key = { namespace: 'default', name: 'kubernetes' };
  const isWithdrawn = await awaitWithdrawal({
    address: await Promise.race([ownAddress(context, members), sleep(resolveTimeoutMs).then(() => undefined)]),
    readSlice: () =>
      client.get<EndpointSlice>(resources.endpointSlices, key, { resourceVersion: '0' }).catch(() => undefined),
    hasOtherLeader() {
      const { leaderId } = raft.leadership();
      if (leaderId !== undefined && leaderId !== context.self.id) otherLeaderSeenMs = systemClock.monotonicMs();
      return systemClock.monotonicMs() - otherLeaderSeenMs < leaderlessPatienceMs;
    },
    clock: systemClock,
  });
  if (!isWithdrawn)
    context.logger.info('this master is stopping while it is still a ready endpoint of the Service default/kubernetes');
  await notice;
}

async function ownAddress(
  { config, self, logger }: MasterContext,
  { directory }: Members,
): Promise<string | undefined> {
  const { host } = splitAddress(self.apiAddress);
  const others = directory.others().flatMap(({ apiAddress }) => (apiAddress ? [splitAddress(apiAddress).host] : []));
  const resolver = new MasterResolver({ ipv6: isIPv6(firstServiceAddress(config)), logger });
  return (await resolver.resolve([host, ...others])).get(host);
}
