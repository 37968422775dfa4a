/**
 * Reports scheduling results to users through events, the PodScheduled condition and the nominated node. It also
 * deletes the victims of a preemption.
 */
import type { Pod } from '../api/generated/types/core-v1.ts';
import { timestampOf } from '../api/meta/timestamp.ts';
import { ApiError, isReason } from '../api/status.ts';
import { resources } from '../api/types.ts';
import { EventRecorder } from '../client/events.ts';
import type { LeaderContext } from '../client/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { schedulerName } from './pod-shape.ts';

export class Reports {
  readonly #context: LeaderContext;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #events = new Map<string, EventRecorder>();
  /** For each pod UID with a status write in flight, the status to write next, or undefined if none is queued. */
  readonly #next = new Map<string, object | undefined>();

  constructor(context: LeaderContext, clock: Clock, logger: Logger) {
    this.#context = context;
    this.#clock = clock;
    this.#logger = logger;
  }

  record(pod: Pod, type: 'Normal' | 'Warning', reason: string, message: string): void {
    if (!this.#context.signal.aborted) this.#eventsOf(pod).record(pod, type, reason, message);
  }

  placed(pod: Pod, nodeName: string): void {
    const { namespace, name } = pod.metadata!;
    this.#eventsOf(pod).record(pod, 'Normal', 'Scheduled', `Successfully assigned ${namespace}/${name} to ${nodeName}`);
  }

  /** Reports that the pod is unschedulable. An unchanged message and nominated node are not written again. */
  async unschedulable(pod: Pod, message: string, nominatedNodeName = '', reason = 'Unschedulable'): Promise<void> {
    const { conditions, nominatedNodeName: knownNode = '' } = pod.status ?? {};
    const known = conditions?.find((condition) => condition.type === 'PodScheduled');
    const isKnown = known?.status === 'False' && known.message === message;
    if (!isKnown) this.#eventsOf(pod).record(pod, 'Warning', 'FailedScheduling', message);
    // While a write is in flight, the cached pod's status may be outdated.
    const isWriting = this.#next.has(pod.metadata!.uid!);
    if (isKnown && knownNode === nominatedNodeName && !isWriting) return;
    const condition = {
      type: 'PodScheduled',
      status: 'False',
      observedGeneration: pod.metadata!.generation,
      reason,
      message,
      lastTransitionTime: known?.status === 'False' ? known.lastTransitionTime : this.#now(),
    };
    const nominated =
      knownNode === nominatedNodeName && !isWriting ? {} : { nominatedNodeName: nominatedNodeName || null };
    this.#next.set(pod.metadata!.uid!, { conditions: [condition], ...nominated });
    if (!isWriting) await this.#writeInOrder(pod);
  }

  /** Publishes the node to which the pod is about to be bound. The binding clears the field. */
  async nominate(pod: Pod, nominatedNodeName: string): Promise<void> {
    const uid = pod.metadata!.uid!;
    const isWriting = this.#next.has(uid);
    if (!isWriting && pod.status?.nominatedNodeName === nominatedNodeName) return;
    this.#next.set(uid, { ...this.#next.get(uid), nominatedNodeName });
    if (!isWriting) await this.#writeInOrder(pod);
  }

  /** Serializes a pod's writes, so that the latest status wins. */
  async #writeInOrder(pod: Pod): Promise<void> {
    const uid = pod.metadata!.uid!;
    for (let status = this.#next.get(uid); status; status = this.#next.get(uid)) {
      this.#next.set(uid, undefined);
      await this.#patchStatus(pod, status);
    }
    this.#next.delete(uid);
  }

  /**
   * Deletes a victim and records why, unless the preemptor is no longer pending. Returns true if the victim was deleted
   * or was already gone.
   */
  async preempt(victim: Pod, preemptor: Pod, nodeName: string): Promise<boolean> {
    const condition = {
      type: 'DisruptionTarget',
      status: 'True',
      observedGeneration: victim.metadata!.generation,
      reason: 'PreemptionByScheduler',
      message: `${nameOf(preemptor)}: preempting to accommodate a higher priority pod`,
      lastTransitionTime: this.#now(),
    };
    const { client } = this.#context;
    const { namespace, name, uid } = victim.metadata!;
    if (!(await this.#stillWaits(preemptor))) return false;
    try {
      if (client.disrupt) await client.disrupt({ namespace, name: name!, uid }, condition);
      else {
        await this.#patchStatus(victim, { conditions: [condition] });
        await client.delete(resources.pods, { namespace, name: name! }, { preconditions: { uid } });
      }
      const message = `Preempted by pod ${preemptor.metadata?.uid} on node ${nodeName}`;
      this.#eventsOf(preemptor).record(victim, 'Normal', 'Preempted', message);
      return true;
    } catch (error) {
      this.#failed(victim, error, 'could not preempt a pod');
      return isReason(error, 'NotFound') || isReason(error, 'Conflict');
    }
  }

  /**
   * Reads the preemptor from the API and returns whether it is still pending, because the cache may show one that was
   * deleted or bound. Returns false if the read fails.
   */
  async #stillWaits(preemptor: Pod): Promise<boolean> {
    const { namespace, name = '', uid } = preemptor.metadata!;
    try {
      const { metadata, spec } = await this.#context.client.get<Pod>(resources.pods, { namespace, name });
      return metadata?.uid === uid && !metadata?.deletionTimestamp && !spec?.nodeName;
    } catch (error) {
      this.#failed(preemptor, error, 'could not read a pod before preempting for it');
      return false;
    }
  }

  /** Returns the event recorder of the pod's profile. Each profile records events under its own scheduler name. */
  #eventsOf(pod: Pod): EventRecorder {
    const component = nameOf(pod);
    let events = this.#events.get(component);
    if (!events) {
      events = new EventRecorder({
        client: this.#context.client,
        component,
        logger: this.#logger,
        clock: this.#clock,
        isBusy: this.#context.isBusy,
      });
      this.#events.set(component, events);
    }
    return events;
  }

  async #patchStatus(pod: Pod, status: object): Promise<void> {
    const { namespace, name } = pod.metadata!;
    try {
      const key = { namespace, name: name! };
      await this.#context.client.patch(resources.pods, key, 'strategic', { status }, 'status');
    } catch (error) {
      this.#failed(pod, error, 'could not write the status of a pod');
    }
  }

  /**
   * Logs a failed request. Failures are expected if the pod was just deleted or bound, or if this scheduler no longer
   * leads.
   */
  #failed(pod: Pod, error: unknown, what: string): void {
    if (this.#context.signal.aborted) return;
    const isExpected =
      error instanceof ApiError &&
      (error.reason === 'NotFound' || error.reason === 'Conflict' || error.message.includes('already bound'));
    this.#logger[isExpected ? 'debug' : 'warn']({ pod: pod.metadata?.name, error: String(error) }, what);
  }

  #now(): string {
    return timestampOf(this.#clock.nowMs());
  }
}

const nameOf = (pod: Pod) => pod.spec?.schedulerName || schedulerName;
