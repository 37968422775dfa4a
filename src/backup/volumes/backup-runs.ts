/** One backup or one maintenance of the repository, from the leader's side: start the job, follow it, record its end. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import { backupResources, type VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { claimClass } from '../../api/volume-binding/facts.ts';
import { delay } from '../../client/backoff.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { Maintenance, Start } from './backup-plan.ts';
import { nowText, type VolumeBackupContext } from './context.ts';
import { hooksOf } from './hooks.ts';
import type { JobRequests, JobResults, JobType } from './jobs.ts';
import { podsUsing } from './local-volume.ts';
import { readRepository } from './repository.ts';

/** Long enough for an agent to restart. */
const unreachableMs = 60_000;
const callAgainMs = 1_000;

/** Merges fields into an object's status; null removes one. */
export type PatchStatus = (kind: Kind, object: TypedObject, status: object) => Promise<void>;
type Kind = 'backups' | 'policies';

export function statusPatcher(
  { client }: VolumeBackupContext,
  written: (kind: Kind, object: TypedObject) => void,
): PatchStatus {
  return async (kind, { metadata }, status) => {
    const { namespace, name = '', uid } = metadata!;
    const change = { metadata: { uid }, status };
    written(kind, await client.patch(backupResources[kind], { namespace, name }, 'merge', change, 'status'));
  };
}

export async function runBackup(context: VolumeBackupContext, start: Start, patchStatus: PatchStatus): Promise<void> {
  const { claim, backup, volume } = start;
  const { client, logger, signal } = context;
  const { namespace = '', name = '', uid = '' } = claim.metadata!;
  const patch = (status: object) => patchStatus('backups', backup, status);
  const { node, volumeId } = volume;
  const isResumed = backup.status?.phase === 'Running' && backup.status.volumeId === volumeId;
  const startedAt = isResumed ? backup.status.startedAt! : nowText(context);
  if (!isResumed)
    await patch({ phase: 'Running', startedAt, volumeId, observedRequest: backup.spec?.requestedAt, finishedAt: null });
  const job = async () => {
    const pods = context.informers.of<Pod>(resources.pods).byNamespace(namespace);
    const here = podsUsing(claim, pods).filter(({ spec }) => spec?.nodeName === node);
    const accessMode = claim.spec?.accessModes?.[0] ?? 'ReadWriteOnce';
    const facts = { namespace, name, uid, node, accessMode, storageClass: claimClass(claim) };
    const repository = await readRepository(client);
    return { type: 'backup' as const, repository, volumeId, claim: facts, hooks: hooksOf(here) };
  };
  const id = `backup-${uid}-${Date.parse(startedAt)}`;
  const outcome = await follow(context, node, id, job, (progress) => patch({ progress })).then(
    (result) => ({ phase: 'Succeeded', ...result, lastSuccessAt: startedAt, problem: null, failures: null }),
    ({ message }: Error) => ({ phase: 'Failed', problem: message, failures: (backup.status?.failures ?? 0) + 1 }),
  );
  if (signal.aborted) return;
  if (outcome.problem !== null) logger.warn({ claim: keyOf(claim), reason: outcome.problem }, 'volume backup failed');
  await patch({ ...outcome, progress: null, finishedAt: nowText(context) });
}

export async function runMaintenance(
  context: VolumeBackupContext,
  policy: VolumeBackupPolicy,
  { node, mayCreate, expire, prune }: Maintenance,
  patchStatus: PatchStatus,
): Promise<void> {
  const { generation } = policy.metadata!;
  await patchStatus('policies', policy, { node });
  const keep = expire ? policy.spec.keep : undefined;
  const job = async () => {
    const repository = await readRepository(context.client);
    return { type: 'maintain' as const, repository, mayCreate, keep, prune };
  };
  const outcome = await follow(context, node, `maintain-${generation}`, job).then(
    () => {
      const prunedAt = prune ? nowText(context) : (policy.status?.prunedAt ?? nowText(context));
      return { readyGeneration: generation, prunedAt, problem: null, failures: null };
    },
    ({ message }: Error) => ({ problem: message, failures: (policy.status?.failures ?? 0) + 1 }),
  );
  if (context.signal.aborted) return;
  if (outcome.problem !== null) context.logger.warn({ reason: outcome.problem }, 'volume backup repository failed');
  const end = { observedGeneration: generation, node: null, finishedAt: nowText(context) };
  await patchStatus('policies', policy, { ...outcome, ...end });
}

/** @throws Error when the job fails, or its node stays unreachable */
async function follow<T extends JobType>(
  { call, clock, signal }: VolumeBackupContext,
  node: string,
  id: string,
  job: () => Promise<{ readonly type: T } & JobRequests[T]>,
  onProgress?: (progress: string) => Promise<void>,
): Promise<JobResults[T]> {
  let heardMs = clock.monotonicMs();
  for (let request = await job(); ; ) {
    signal.throwIfAborted();
    const answer = await call<T>(node, id, request).catch(async (error: unknown) => {
      if (clock.monotonicMs() - heardMs > unreachableMs) throw error;
      await delay(clock, callAgainMs, signal);
      // A restarted agent begins the job again, and the pods may have changed.
      request = await job();
      return undefined;
    });
    if (!answer) continue;
    if (answer.state === 'done') return answer.result;
    if (answer.state === 'failed') throw new Error(`on node "${node}": ${answer.message}`);
    heardMs = clock.monotonicMs();
    // A lost progress report is no reason to fail the job.
    await onProgress?.(answer.progress).catch(() => undefined);
  }
}
