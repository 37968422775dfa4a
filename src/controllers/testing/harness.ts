/** Sets up a controller context for tests, with the fake API client or any other client. */
import { EventRecorder } from '../../client/events.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import type { ApiClient } from '../../client/types.ts';
import { type Clock, ManualClock, systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import type { ControllerContext } from '../runtime/context.ts';

export interface Harness {
  readonly client: FakeApiClient;
  readonly context: ControllerContext;
  stop(): void;
}

export function harness(clock: Clock = systemClock): Harness {
  const client = new FakeApiClient(clock);
  return { client, ...contextFor(client, clock) };
}

/** Creates the controller context of one leader term for any client. */
export function contextFor(client: ApiClient, clock: Clock = systemClock): Omit<Harness, 'client'> {
  const controller = new AbortController();
  const { signal } = controller;
  const logger = silentLogger;
  const informers = new InformerSet({ client, signal, logger, clock });
  const recorderFor = (component: string) => new EventRecorder({ client, component, logger, clock, delayMs: 0 });
  return {
    context: { client, clientOf: () => client, informers, signal, clock, logger, recorderFor },
    stop: () => controller.abort(),
  };
}

export { ManualClock };
