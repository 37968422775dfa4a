/**
 * Runs on the leader and executes the plan that `backup-plan.ts` computes. A new leader finds all the state that it
 * needs in the objects' statuses.
 */
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import {
  backupApiVersion,
  backupResources,
  isFinal,
  policyName,
  type VolumeBackup,
  type VolumeBackupPolicy,
  type VolumeTransfer,
} from '../../api/volume-backups/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import { runWorkers, WorkQueue } from '../../client/work-queue.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { planBackups } from './backup-plan.ts';
import { runBackup, runMaintenance, runVerification, statusPatcher } from './backup-runs.ts';
import { orMissing, type VolumeBackupContext } from './context.ts';
import { canHoldVolumes } from './local-volume.ts';

/**
 * Each reconciliation may examine all claims, so changes of transfers, claims, volumes and nodes are batched for this
 * long.
 */
const collectMs = 500;
/**
 * The longest sleep between reconciliations. It is capped because a timer does not follow a correction of the wall
 * clock.
 */
const longestTimerMs = 15 * 60_000;
const retryMs = 5_000;
const writesAtOnce = 100;

export async function runBackupController(context: VolumeBackupContext): Promise<void> {
  const { client, informers, signal, clock, logger, cluster } = context;
  const own = {
    policies: informers.of<VolumeBackupPolicy>(backupResources.policies),
    backups: informers.of<VolumeBackup>(backupResources.backups),
  };
  const transfers = informers.of<VolumeTransfer>(backupResources.transfers);
  const claims = informers.of<PersistentVolumeClaim>(resources.persistentVolumeClaims);
  const volumes = informers.of<PersistentVolume>(resources.persistentVolumes);
  const nodes = informers.of<Node>(resources.nodes);
  const all = [own.policies, own.backups, transfers, claims, volumes, nodes, informers.of<Pod>(resources.pods)];
  if (!(await Promise.all(all.map(({ synced }) => synced))).every(Boolean)) return;

  const queue = new WorkQueue({ clock });
  const wake = (afterMs = 0) => queue.addAfter('all', afterMs);
  const handler = (afterMs: number) => ({
    add: () => wake(afterMs),
    update: () => wake(afterMs),
    delete: () => wake(afterMs),
  });
  for (const informer of Object.values(own)) informer.addHandler(handler(0));
  for (const informer of [transfers, claims, volumes]) informer.addHandler(handler(collectMs));
  nodes.addHandler({
    ...handler(collectMs),
    update: (node, old) => void (canHoldVolumes(node) !== canHoldVolumes(old) && wake(collectMs)),
  });

  /**
   * The revisions of this controller's latest writes. Reconciling from caches that lack these writes would start a
   * finished job again.
   */
  const writtenRevisions = { policies: 0, backups: 0 };
  const written = (kind: keyof typeof own, { metadata }: TypedObject) => {
    writtenRevisions[kind] = Math.max(writtenRevisions[kind], Number(metadata?.resourceVersion));
  };
  const patchStatus = statusPatcher(context, written);
  const running = new Map<string, string>();
  let isMaintaining = false;
  const inBackground = (run: Promise<void>, ended: () => void) =>
    void run
      .catch(async (error: unknown) => {
        if (!signal.aborted) logger.warn({ error: String(error) }, 'cannot record the status of a volume backup job');
        await sleep(retryMs, { clock, signal });
      })
      .then(() => {
        ended();
        wake();
      });

  await runWorkers(queue, 1, pass, signal, logger);

  async function pass() {
    if (own.policies.revision < writtenRevisions.policies || own.backups.revision < writtenRevisions.backups)
      return { requeueAfterMs: retryMs };
    const policy = own.policies.get(policyName);
    const nowMs = clock.nowMs();
    const plan = planBackups({
      ...{ policy, running, isMaintaining, nowMs, cluster, backups: own.backups.list() },
      ...{ claims: policy ? claims.list() : [], nodes: policy ? nodes.list() : [] },
      volume: (name) => volumes.get(name),
      isRestoring: transfers.list().some((transfer) => transfer.spec.restore && !isFinal(transfer)),
    });
    for (const start of plan.start) {
      running.set(keyOf(start.claim), start.volume.node);
      inBackground(runBackup(context, start, patchStatus, policy), () => running.delete(keyOf(start.claim)));
    }
    for (const start of plan.verify ?? []) {
      running.set(keyOf(start.claim), start.volume.node);
      inBackground(runVerification(context, start, patchStatus), () => running.delete(keyOf(start.claim)));
    }
    if (policy && plan.maintain) {
      isMaintaining = true;
      inBackground(runMaintenance(context, policy, plan.maintain, patchStatus, own.backups.list()), () => {
        isMaintaining = false;
      });
    }
    // Records the cluster's identity early, so that a restored cluster reports its read-only access to the repository
    // even before it has a node.
    if (policy && policy.status?.cluster !== cluster) await patchStatus('policies', policy, { cluster });
    // Repeating this write causes no loop, because a write that changes nothing triggers no watch event.
    if (policy && plan.problem !== undefined)
      await patchStatus('policies', policy, { problem: plan.problem, observedGeneration: policy.metadata?.generation });
    const writes = [
      ...plan.remove.map((backup) => () => remove(backup)),
      ...plan.staleAt.map(
        ({ backup, at }) =>
          () =>
            patchStatus('backups', backup, { staleAt: at }),
      ),
      ...plan.create.filter(({ metadata }) => !metadata?.deletionTimestamp).map((claim) => () => create(claim)),
    ];
    let isIncomplete = false;
    for (let from = 0; from < writes.length; from += writesAtOnce) {
      const results = await Promise.allSettled(writes.slice(from, from + writesAtOnce).map((write) => write()));
      isIncomplete ||= results.some(({ status }) => status === 'rejected');
    }
    if (!policy && !isIncomplete) return undefined;
    return { requeueAfterMs: Math.min(plan.wakeAtMs - nowMs, isIncomplete ? retryMs : longestTimerMs) };
  }

  async function create({ metadata }: PersistentVolumeClaim): Promise<void> {
    const { namespace, name = '', uid = '' } = metadata!;
    const ownerReferences = [{ apiVersion: 'v1', kind: 'PersistentVolumeClaim', name, uid }];
    const backup = {
      apiVersion: backupApiVersion,
      kind: 'VolumeBackup',
      metadata: { namespace, name, ownerReferences },
    };
    written('backups', await client.create(backupResources.backups, backup));
  }

  async function remove({ metadata }: VolumeBackup): Promise<void> {
    const { namespace, name = '', uid } = metadata!;
    await orMissing(client.delete(backupResources.backups, { namespace, name }, { preconditions: { uid } }));
  }
}
