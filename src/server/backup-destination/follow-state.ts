/**
 * Keeps the S3 settings of volume backups in sync with those of state backups. While both use the same bucket, a change
 * of the state backups' endpoint, region, CA or keys is applied to volume backups too, unless that field was set
 * separately. A probe must first find the volume repository with the new settings.
 */
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { sharedKeysAnnotation } from '../../api/volume-backups/shared-keys.ts';
import {
  backupResources,
  policyName,
  repositorySecret,
  type VolumeBackupPolicy,
} from '../../api/volume-backups/types.ts';
import { resolveS3Settings } from '../../backup/s3/credentials.ts';
import { bucketOf, isSameBucket } from '../../backup/s3/merge-settings.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import { followProblemAnnotation } from '../../backup/volumes/follow-problem.ts';
import { ownershipProblem } from '../../backup/volumes/ownership.ts';
import type { ApiClient } from '../../client/types.ts';
import { runPeriodically } from '../../lib/async/run-periodically.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { BackupConfig } from '../config.ts';
import type { LeaderLoop } from '../leader-loops.ts';
import { hasRepository, reachesStateBackups, tryWriting } from './probe.ts';
import {
  type Bucket,
  describeAccess,
  followedAccess,
  secretDataOf,
  stateAccessAnnotation,
  volumeBucketOf,
} from './volume-access.ts';

const intervalMs = 60_000;
const maxProblemLength = 500;
const policyKey = { name: policyName };

type Client = Pick<ApiClient, 'get' | 'patch'>;

/**
 * Returns the bucket of the state backups, or undefined if they do not go to S3.
 * @throws BackupError if the bucket's credentials cannot be read
 */
export function stateBucketOf(backup: BackupConfig | undefined): Bucket | undefined {
  return backup && bucketOf(backup.to) ? { to: backup.to, s3: resolveS3Settings(backup.s3 ?? {}) } : undefined;
}

/** Returns the leader loop that keeps the destinations in sync. The caller restarts it when `backup` changes. */
export function destinationLoop(backup: BackupConfig | undefined, clock: Clock, logger: Logger): LeaderLoop {
  const run = async (client: Client, signal: AbortSignal) => {
    const follower = new StateFollower(client);
    let logged = '';
    await runPeriodically({ intervalMs, clock, signal }, async () => {
      try {
        await follower.pass(() => stateBucketOf(backup));
        logged = '';
      } catch (error) {
        const reason = (error as Error).message;
        if (reason !== logged && !signal.aborted)
          logger.warn({ reason }, 'cannot synchronize the S3 settings of volume backups with those of state backups');
        logged = reason;
      }
    });
  };
  return { name: 'backup-destination', start: ({ client, signal }) => void run(client, signal) };
}

export class StateFollower {
  readonly #client: Client;
  /** The settings for which `sharedKeysAnnotation` was last determined. */
  #checked = '';

  constructor(client: Client) {
    this.#client = client;
  }

  /**
   * Runs one synchronization pass. New settings are stored only if a probe with them succeeds.
   * @throws Error if, for example, a probe or an API request fails
   */
  async pass(readState: () => Bucket | undefined): Promise<void> {
    const policy = await orMissing(this.#client.get<VolumeBackupPolicy>(backupResources.policies, policyKey));
    const secret = policy && (await orMissing(this.#client.get<Secret>(resources.secrets, repositorySecret)));
    const stored = volumeBucketOf(policy, secret);
    if (!policy || !secret || !stored) return policy && this.#report(policy, undefined);
    const state = readState();
    const volumes = state ? await this.#follow(policy, secret, stored, state) : stored;
    await this.#report(policy, undefined);
    const marked = policy.metadata?.annotations?.[sharedKeysAnnotation];
    const settings = JSON.stringify([marked, ...[volumes, state].map((one) => one && one.to + describeAccess(one.s3))]);
    if (settings === this.#checked) return;
    const mark = String(await reachesStateBackups(volumes, state));
    const change = { metadata: { annotations: { [sharedKeysAnnotation]: mark } } };
    if (mark !== marked) await this.#client.patch(backupResources.policies, policyKey, 'merge', change);
    this.#checked = settings;
  }

  async #report(policy: VolumeBackupPolicy, problem: string | undefined): Promise<void> {
    if (policy.metadata?.annotations?.[followProblemAnnotation] === problem) return;
    const annotations = { [followProblemAnnotation]: problem ?? null };
    await this.#client.patch(backupResources.policies, policyKey, 'merge', { metadata: { annotations } });
  }

  async #follow(policy: VolumeBackupPolicy, secret: Secret, volumes: Bucket, state: Bucket): Promise<Bucket> {
    const [before = '{}', now] = [secret.metadata?.annotations?.[stateAccessAnnotation], describeAccess(state.s3)];
    if (before === now) return volumes;
    const s3 = isSameBucket(volumes.to, state.to)
      ? followedAccess(volumes.s3, state.s3, JSON.parse(before))
      : volumes.s3;
    const next = { ...volumes, s3 };
    if (describeAccess(s3) !== describeAccess(volumes.s3)) {
      try {
        if (!(await hasRepository(next))) throw new Error(`${s3.endpoint} has no repository in ${next.to}/volumes`);
        if (!policy.spec.suspend && ownershipProblem(policy) === undefined) await tryWriting(next);
      } catch (error) {
        await this.#report(policy, (error as Error).message.slice(0, maxProblemLength));
        throw error;
      }
    }
    const { endpoint, region } = s3;
    if (endpoint !== volumes.s3.endpoint || region !== volumes.s3.region)
      await this.#client.patch(backupResources.policies, policyKey, 'merge', {
        metadata: { resourceVersion: policy.metadata?.resourceVersion },
        spec: { s3: { endpoint, region } },
      });
    // The annotation is written last, so that the next pass completes an interrupted change.
    await this.#client.patch(resources.secrets, repositorySecret, 'merge', {
      metadata: { resourceVersion: secret.metadata?.resourceVersion, annotations: { [stateAccessAnnotation]: now } },
      data: secretDataOf(s3),
    });
    return next;
  }
}
