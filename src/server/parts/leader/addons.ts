/** Returns the leader loop for add-ons and Helm charts. */
import { startAddons } from '../../../addons/index.ts';
import type { OptionalKinds } from '../../../api/registry.ts';
import { EventRecorder } from '../../../client/events.ts';
import type { InformerSet } from '../../../client/informer-set.ts';
import type { LeaderContext } from '../../../client/types.ts';
import { systemClock as clock } from '../../../lib/clock.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { LeaderLoop } from '../../leader-loops.ts';

export function addons(
  optionalKinds: OptionalKinds | undefined,
  informersOf: (context: LeaderContext) => InformerSet,
  logger: Logger,
): LeaderLoop {
  return {
    name: 'addons',
    start(leader) {
      const { signal, isBusy } = leader;
      const clientOf = (account: string) => leader.clientOf?.(account) ?? leader.client;
      const client = clientOf('addon-controller');
      const recorderFor = (component: string) => new EventRecorder({ client, component, logger, clock, isBusy });
      const context = { client, clientOf, informers: informersOf(leader), signal, clock, logger, recorderFor };
      return startAddons(context, { optionalKinds });
    },
  };
}
