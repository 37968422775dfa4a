/**
 * Takes movable volumes away from lost nodes: revokes the node's volume lease, waits until it has certainly expired,
 * force-deletes the pods and detaches the volumes. The pods' owners then recreate them elsewhere. src/volume-lease
 * decides what is safe and when. Only one worker handles a node at a time.
 */
import { randomUUID } from 'node:crypto';
import type { Node, PersistentVolume, Pod } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import type { Informer } from '../../../client/informer.ts';
import { keyOf } from '../../../client/object-cache.ts';
import type { ApiClient } from '../../../client/types.ts';
import type { ReconcileResult } from '../../../client/work-queue.ts';
import { type LeaseRecord, recordAnnotation, recordOf } from '../../../volume-lease/record.ts';
import { type LeasedPod, planTakeover } from '../../../volume-lease/takeover.ts';
import { isLeased, leaseMs, marginMs } from '../../../volume-lease/terms.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { gone } from '../../runtime/gone.ts';
import { isFinished } from '../../shared/pods.ts';
import { claimsOf } from '../../storage-protection/plan.ts';
import { becauseLost, becauseRevoked, becauseStaying } from './words.ts';

const workers = 8;
/**
 * The recheck interval while volumes are being detached. It is only a fallback: the removal of a VolumeAttachment
 * requeues its node.
 */
const lookAgainMs = 5_000;

interface Leased extends LeasedPod {
  readonly pod: Pod;
}

export function volumeTakeoverController(context: ControllerContext): Runnable {
  return new Takeover(context).runs();
}

class Takeover {
  readonly #context: ControllerContext;
  readonly #client: ApiClient;
  readonly #loop: ControlLoop<Node>;
  readonly #pods: Informer<Pod>;
  readonly #volumes: Informer<PersistentVolume>;
  readonly #attachments: Informer<VolumeAttachment>;
  /** By node: the revocation that this leader has observed, and when it first did. */
  readonly #known = new Map<string, { readonly epoch: string; readonly sinceMs: number }>();
  /** The nodes with Ready=Unknown for which any VolumeStays events have already been recorded. */
  readonly #reported = new Set<string>();

  constructor(context: ControllerContext) {
    this.#context = context;
    this.#client = context.client;
    this.#loop = new ControlLoop<Node>(context, {
      resource: resources.nodes,
      kind: 'Node',
      component: 'attachdetach-controller',
    });
    this.#loop.objects.addIndexer('readiness', (node) => [readinessOf(node) ?? '']);
    // Any readiness change requeues all nodes with Ready=Unknown, because a takeover requires at least one Ready node.
    this.#loop.watches<Node>(resources.nodes, ({ object, old, isGone }) =>
      isGone || readinessOf(object) !== (old && readinessOf(old))
        ? this.#loop.objects.byIndex('readiness', 'Unknown')
        : [],
    );
    this.#pods = this.#loop.watches<Pod>(resources.pods, ({ object }) =>
      isLeased(object) ? [object.spec?.nodeName] : [],
    );
    this.#pods.addIndexer('withClaimsOn', (pod) =>
      pod.spec?.nodeName && claimsOf(pod).length > 0 ? [pod.spec.nodeName] : [],
    );
    this.#volumes = this.#loop.watches<PersistentVolume>(resources.persistentVolumes);
    this.#volumes.addIndexer('ofClaim', ({ spec }) =>
      spec?.claimRef ? [`${spec.claimRef.namespace}/${spec.claimRef.name}`] : [],
    );
    this.#attachments = this.#loop.watches<VolumeAttachment>(resources.volumeAttachments, ({ object, isGone }) =>
      isGone ? [object.spec.nodeName] : [],
    );
    this.#attachments.addIndexer('on', ({ spec }) => [spec.nodeName]);
  }

  runs(): Runnable {
    return this.#loop.runs(workers, (node) => this.#reconcile(node), {
      bury: async (name) => {
        this.#known.delete(name);
        this.#reported.delete(name);
      },
    });
  }

  async #reconcile(cached: Node): Promise<ReconcileResult | undefined> {
    const name = keyOf(cached);
    const users = this.#pods.byIndex('withClaimsOn', name);
    this.#reportStaying(cached, users);
    if (recordOf(cached).state === 'open' && !(this.#isLost(cached) && users.some(isLeased))) return undefined;
    // Read the Node from the API server, because the cached lease record may be stale.
    const node = await gone(this.#client.get<Node>(resources.nodes, { name }));
    if (!node) return undefined;
    const record = recordOf(node);
    const leased = users
      .filter(isLeased)
      .map((pod): Leased => ({ pod, isOver: isFinished(pod), volumes: this.#volumesOf(pod).map(keyOf) }));
    const own = this.#attachments.byIndex('on', name);
    const step = planTakeover({
      record,
      isLost: this.#isLost(node),
      knownForMs: this.#knownForMs(node, record, leased),
      pods: leased,
      attached: own.map(({ spec }) => spec.source.persistentVolumeName ?? ''),
    });
    if (step.do !== 'nothing' && step.do !== 'wait')
      this.#context.logger.info(
        { node: name, step: step.do },
        "updating a node's volume lease or moving its volumes away",
      );
    switch (step.do) {
      case 'nothing':
        return undefined;
      case 'wait':
        return { requeueAfterMs: step.leftMs };
      case 'revoke': {
        const until = new Date(this.#context.clock.nowMs() + leaseMs + marginMs).toISOString();
        return this.#write(node, { epoch: randomUUID(), state: 'revoked', until });
      }
      case 'free':
        return this.#write(node, { epoch: record.epoch, state: 'free', volumes: step.volumes });
      case 'open':
        return this.#write(node, { epoch: record.epoch, state: 'open' });
      case 'take':
        await Promise.all(step.pods.map(({ pod }) => this.#remove(pod)));
        // Do not detach a volume that an unfinished pod without a lease also uses, because that pod is not stopped when
        // the lease expires.
        await Promise.all(
          own
            .filter(({ spec }) => step.volumes.includes(spec.source.persistentVolumeName ?? ''))
            .filter(({ spec }) => !this.#isKept(spec.source.persistentVolumeName, users))
            .map((attachment) => this.#detach(attachment)),
        );
        return { requeueAfterMs: lookAgainMs };
    }
  }

  /** Writes the lease record, conditional on the Node's resourceVersion, and requeues immediately for the next step. */
  async #write({ metadata }: Node, record: LeaseRecord): Promise<ReconcileResult> {
    const { name = '', resourceVersion } = metadata!;
    const patch = { metadata: { resourceVersion, annotations: { [recordAnnotation]: JSON.stringify(record) } } };
    await this.#client.patch(resources.nodes, { name }, 'merge', patch);
    return { requeueAfterMs: 0 };
  }

  /**
   * Returns how long this leader has known of the revocation, by its monotonic clock, or 0 if the lease is not revoked.
   * Time waited by earlier leaders does not count. Records the VolumeMoves events when it first sees a revocation.
   */
  #knownForMs(node: Node, { epoch, state }: LeaseRecord, leased: readonly Leased[]): number {
    const name = keyOf(node);
    if (state !== 'revoked') {
      this.#known.delete(name);
      return 0;
    }
    let revocation = this.#known.get(name);
    if (revocation?.epoch !== epoch) {
      revocation = { epoch, sinceMs: this.#context.clock.monotonicMs() };
      this.#known.set(name, revocation);
      this.#reportMoving(node, leased);
    }
    return this.#context.clock.monotonicMs() - revocation.sinceMs;
  }

  #reportMoving(node: Node, leased: readonly Leased[]): void {
    const atMs = this.#context.clock.nowMs() + leaseMs + marginMs;
    const moving = leased.flatMap(({ pod }) => this.#volumesOf(pod));
    if (moving.length === 0) return;
    // A new leader may find a revoked lease after the node has come back.
    const message = (isSilent(node) ? becauseLost : becauseRevoked)(keyOf(node), moving.map(keyOf), atMs);
    for (const about of [node, ...leased.map(({ pod }) => pod), ...moving])
      this.#loop.recorder.record(about, 'Warning', 'VolumeMoves', message);
  }

  /**
   * Reports the volumes that stay on a node with Ready=Unknown, once each time this leader sees the node enter that
   * state.
   */
  #reportStaying(node: Node, users: readonly Pod[]): void {
    const name = keyOf(node);
    if (!isSilent(node)) this.#reported.delete(name);
    else if (!this.#reported.has(name)) {
      this.#reported.add(name);
      const staying = users.filter((pod) => !isLeased(pod) && !isFinished(pod));
      const kept = staying.flatMap((pod) => this.#volumesOf(pod));
      if (kept.length === 0) return;
      const message = becauseStaying(name, kept.map(keyOf));
      for (const about of [node, ...staying, ...kept])
        this.#loop.recorder.record(about, 'Warning', 'VolumeStays', message);
    }
  }

  #volumesOf(pod: Pod): PersistentVolume[] {
    return claimsOf(pod).flatMap((claim) => this.#volumes.byIndex('ofClaim', claim));
  }

  #isKept(volume: string | undefined, users: readonly Pod[]): boolean {
    return users.some(
      (pod) => !isLeased(pod) && !isFinished(pod) && this.#volumesOf(pod).some((one) => keyOf(one) === volume),
    );
  }

  async #remove({ metadata }: Pod): Promise<void> {
    const { namespace, name = '', uid } = metadata!;
    const deletion = { gracePeriodSeconds: 0, preconditions: { uid } };
    await gone(this.#client.delete(resources.pods, { namespace, name }, deletion));
  }

  async #detach({ metadata }: VolumeAttachment): Promise<void> {
    const { name = '', uid = '', deletionTimestamp } = metadata!;
    if (deletionTimestamp) return;
    await gone(this.#client.delete(resources.volumeAttachments, { name }, { preconditions: { uid } }));
  }

  /**
   * Whether the node's Ready condition is Unknown while another node is Ready. If none is Ready, the control plane is
   * more likely at fault, and the pods would have nowhere to run.
   */
  #isLost(node: Node): boolean {
    return isSilent(node) && this.#loop.objects.countByIndex('readiness', 'True') > 0;
  }
}

function readinessOf({ status }: Node): string | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status;
}

function isSilent(node: Node): boolean {
  return readinessOf(node) === 'Unknown';
}
