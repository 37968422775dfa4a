/**
 * Takes volumes that may move from nodes that are lost: revokes the node's lease, waits until it is surely over, deletes the pods by force and detaches.
 * Then their owners make them anew elsewhere. What is safe and when is decided in src/volume-lease; one node is in one pair of hands at a time.
 */
import { randomUUID } from 'node:crypto';
import type { Node, PersistentVolume, Pod } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import { keyOf } from '../../../client/object-cache.ts';
import type { ReconcileResult } from '../../../client/work-queue.ts';
import { type LeaseRecord, recordAnnotation, recordOf } from '../../../volume-lease/record.ts';
import { type LeasedPod, planTakeover } from '../../../volume-lease/takeover.ts';
import { isLeased, leaseMs, marginMs } from '../../../volume-lease/terms.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { gone } from '../../runtime/gone.ts';
import { isFinished } from '../../shared/pods.ts';
import { claimsOf } from '../../storage-protection/plan.ts';
import { becauseLost, becauseStaying } from './words.ts';

const workers = 8;
/** What is being detached wakes the node when it is gone. */
const lookAgainMs = 5_000;

interface Leased extends LeasedPod {
  readonly pod: Pod;
}

export function volumeTakeoverController(context: ControllerContext): Runnable {
  const { client, clock, logger } = context;
  const loop = new ControlLoop<Node>(context, {
    resource: resources.nodes,
    kind: 'Node',
    component: 'attachdetach-controller',
  });
  loop.objects.addIndexer('readiness', (node) => [readinessOf(node) ?? '']);
  // One that comes back, or the last that is lost, matters to all others.
  loop.watches<Node>(resources.nodes, ({ object, old, isGone }) =>
    isGone || readinessOf(object) !== (old && readinessOf(old)) ? loop.objects.byIndex('readiness', 'Unknown') : [],
  );
  const pods = loop.watches<Pod>(resources.pods, ({ object }) => (isLeased(object) ? [object.spec?.nodeName] : []));
  pods.addIndexer('withClaimsOn', (pod) => (pod.spec?.nodeName && claimsOf(pod).length > 0 ? [pod.spec.nodeName] : []));
  const volumes = loop.watches<PersistentVolume>(resources.persistentVolumes);
  volumes.addIndexer('ofClaim', ({ spec }) =>
    spec?.claimRef ? [`${spec.claimRef.namespace}/${spec.claimRef.name}`] : [],
  );
  const attachments = loop.watches<VolumeAttachment>(resources.volumeAttachments, ({ object, isGone }) =>
    isGone ? [object.spec.nodeName] : [],
  );
  attachments.addIndexer('on', ({ spec }) => [spec.nodeName]);
  /** By node: the revocation that this leader knows of, and since when. */
  const known = new Map<string, { readonly epoch: string; readonly sinceMs: number }>();
  /** Nodes of whose staying volumes people have been told. */
  const told = new Set<string>();

  return loop.runs(workers, reconcile, {
    bury: async (name) => {
      known.delete(name);
      told.delete(name);
    },
  });

  async function reconcile(cached: Node): Promise<ReconcileResult | undefined> {
    const name = keyOf(cached);
    const users = pods.byIndex('withClaimsOn', name);
    tellOfStaying(cached, users);
    if (recordOf(cached).state === 'open' && !(isLost(cached) && users.some(isLeased))) return undefined;
    // The cache may show a record that has been replaced.
    const node = await gone(client.get<Node>(resources.nodes, { name }));
    if (!node) return undefined;
    const record = recordOf(node);
    const leased = users
      .filter(isLeased)
      .map((pod): Leased => ({ pod, isOver: isFinished(pod), volumes: volumesOf(pod).map(keyOf) }));
    const own = attachments.byIndex('on', name);
    const step = planTakeover({
      record,
      isLost: isLost(node),
      knownForMs: knownForMs(node, record, leased),
      pods: leased,
      attached: own.map(({ spec }) => spec.source.persistentVolumeName ?? ''),
    });
    if (step.do !== 'nothing' && step.do !== 'wait')
      logger.info({ node: name, step: step.do }, 'volumes of a lost node');
    switch (step.do) {
      case 'nothing':
        return undefined;
      case 'wait':
        return { requeueAfterMs: step.leftMs };
      case 'revoke': {
        const until = new Date(clock.nowMs() + leaseMs + marginMs).toISOString();
        return write(node, { epoch: randomUUID(), state: 'revoked', until });
      }
      case 'free':
        return write(node, { epoch: record.epoch, state: 'free', volumes: step.volumes });
      case 'open':
        return write(node, { epoch: record.epoch, state: 'open' });
      case 'take':
        await Promise.all(step.pods.map(({ pod }) => remove(pod)));
        // Others on the node may have the volume for good: they are not held to the lease.
        await Promise.all(
          own
            .filter(({ spec }) => step.volumes.includes(spec.source.persistentVolumeName ?? ''))
            .filter(({ spec }) => !isKept(spec.source.persistentVolumeName, users))
            .map(detach),
        );
        return { requeueAfterMs: lookAgainMs };
    }
  }

  /** Only if nobody has written the Node since; the next step comes at once. */
  async function write({ metadata }: Node, record: LeaseRecord): Promise<ReconcileResult> {
    const { name = '', resourceVersion } = metadata!;
    const patch = { metadata: { resourceVersion, annotations: { [recordAnnotation]: JSON.stringify(record) } } };
    await client.patch(resources.nodes, { name }, 'merge', patch);
    return { requeueAfterMs: 0 };
  }

  /** By the monotonic clock of this leader: whatever an earlier one has waited does not count. */
  function knownForMs(node: Node, { epoch, state }: LeaseRecord, leased: readonly Leased[]): number {
    const name = keyOf(node);
    if (state !== 'revoked') {
      known.delete(name);
      return 0;
    }
    let revocation = known.get(name);
    if (revocation?.epoch !== epoch) {
      revocation = { epoch, sinceMs: clock.monotonicMs() };
      known.set(name, revocation);
      tellOfMoving(node, leased);
    }
    return clock.monotonicMs() - revocation.sinceMs;
  }

  function tellOfMoving(node: Node, leased: readonly Leased[]): void {
    const atMs = clock.nowMs() + leaseMs + marginMs;
    const moving = leased.flatMap(({ pod }) => volumesOf(pod));
    const message = becauseLost(keyOf(node), moving.map(keyOf), atMs);
    for (const about of [node, ...leased.map(({ pod }) => pod), ...moving])
      loop.recorder.record(about, 'Warning', 'VolumeMoves', message);
  }

  /** Once for each time that the node is lost. */
  function tellOfStaying(node: Node, users: readonly Pod[]): void {
    const name = keyOf(node);
    if (!isSilent(node)) told.delete(name);
    else if (!told.has(name)) {
      told.add(name);
      const staying = users.filter((pod) => !isLeased(pod) && !isFinished(pod));
      const kept = staying.flatMap(volumesOf);
      if (kept.length === 0) return;
      const message = becauseStaying(name, kept.map(keyOf));
      for (const about of [node, ...staying, ...kept]) loop.recorder.record(about, 'Warning', 'VolumeStays', message);
    }
  }

  function volumesOf(pod: Pod): PersistentVolume[] {
    return claimsOf(pod).flatMap((claim) => volumes.byIndex('ofClaim', claim));
  }

  function isKept(volume: string | undefined, users: readonly Pod[]): boolean {
    return users.some(
      (pod) => !isLeased(pod) && !isFinished(pod) && volumesOf(pod).some((one) => keyOf(one) === volume),
    );
  }

  async function remove({ metadata }: Pod): Promise<void> {
    const { namespace, name = '', uid } = metadata!;
    const deletion = { gracePeriodSeconds: 0, preconditions: { uid } };
    await gone(client.delete(resources.pods, { namespace, name }, deletion));
  }

  async function detach({ metadata }: VolumeAttachment): Promise<void> {
    const { name = '', uid = '', deletionTimestamp } = metadata!;
    if (deletionTimestamp) return;
    await gone(client.delete(resources.volumeAttachments, { name }, { preconditions: { uid } }));
  }

  /** If nobody hears any node, the fault is ours, and there is nowhere to go. */
  function isLost(node: Node): boolean {
    return isSilent(node) && loop.objects.countByIndex('readiness', 'True') > 0;
  }
}

function readinessOf({ status }: Node): string | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status;
}

function isSilent(node: Node): boolean {
  return readinessOf(node) === 'Unknown';
}
