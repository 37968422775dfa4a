/**
 * The dependencies passed to every controller. Controllers write objects through `client` or a client from `clientOf`.
 */

import type { EventRecorder } from '../../client/events.ts';
import type { InformerSet } from '../../client/informer-set.ts';
import type { ApiClient } from '../../client/types.ts';
import type { ReconcileResult } from '../../client/work-queue.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';

export interface ControllerContext {
  /**
   * The controller's name, used in the `disable` setting and in the records of the objects that it has quarantined.
   * Defaults to the component name in its Events.
   */
  readonly name?: string;
  readonly client: ApiClient;
  readonly informers: InformerSet;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns a client for another service account, for writes that a stock cluster permits only to that account. */
  readonly clientOf: (account: string) => ApiClient;
  readonly recorderFor: (component: string) => EventRecorder;
  /** Receives each loop of the controller, for a caller that reconciles single objects; see `released-classes.ts`. */
  readonly onLoop?: (loop: LoopSteps) => void;
}

export interface LoopSteps {
  readonly kind: string;
  /** Waits for the caches and registers the handlers, once. Resolves to false if the controller stopped first. */
  prepare(): Promise<boolean>;
  /** Reconciles one object. Call it only after `prepare`, and never beside the workers or another pass. */
  pass(key: string): Promise<ReconcileResult | undefined>;
  wake(key: string): void;
}
