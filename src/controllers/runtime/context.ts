/** What every controller is given. All writes go through `client`, which is fenced by the leader's term. */
import type { EventRecorder } from '../../client/events.ts';
import type { InformerSet } from '../../client/informer-set.ts';
import type { ApiClient } from '../../client/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';

export interface ControllerContext {
  /** As in the setting `disable`; quarantines are per controller. Default: the source of its events. */
  readonly name?: string;
  readonly client: ApiClient;
  readonly informers: InformerSet;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly logger: Logger;
  /** For writes that another service account does in a stock cluster, whose rights are as narrow as its work. */
  readonly clientOf: (account: string) => ApiClient;
  readonly recorderFor: (component: string) => EventRecorder;
}
