/** The dependencies of the leader's volume backup and transfer controllers. */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import type { InformerSet } from '../../client/informer-set.ts';
import type { ApiClient } from '../../client/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { CallJob, JobRequests } from './jobs.ts';

export interface VolumeBackupContext {
  /** Fenced by the leader's term. */
  readonly client: ApiClient;
  readonly informers: InformerSet;
  readonly call: CallJob;
  /** Returns the address at which other agents reach the node's agent. */
  readonly endpointOf: (node: Node) => JobRequests['pull']['source'];
  /** This cluster's identity: see `ownership.ts`. */
  readonly cluster?: string | undefined;
  /** Whether a trial upgrade may be rolled back to a version that ignores completion records. */
  readonly isOnTrial?: (() => boolean) | undefined;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Resolves to undefined if the object does not exist. */
export function orMissing<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => (isReason(error, 'NotFound') ? undefined : Promise.reject(error)));
}

export function nowText({ clock }: Pick<VolumeBackupContext, 'clock'>): string {
  return new Date(clock.nowMs()).toISOString();
}
