/**
 * Models the controllers of one master. While the master believes it is the leader, they track node health, maintain
 * one StatefulSet pod, attach the pod's volume, and take the volume from lost nodes by the production rules.
 */
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../src/api/generated/types/storage-v1.ts';
import { planAttachments } from '../../src/controllers/volumes/attachment/plan.ts';
import type { Prng } from '../../src/lib/prng.ts';
import { type LeaseRecord, recordAnnotation, recordOf } from '../../src/volume-lease/record.ts';
import { planTakeover } from '../../src/volume-lease/takeover.ts';
import { isLeased, marginMs } from '../../src/volume-lease/terms.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Change, Masters, State } from './masters.ts';
import { volume } from './volume.ts';

const passMs = 250;
const graceMs = 10_000;

export interface LeaderOptions {
  readonly queue: EventQueue;
  readonly prng: Prng;
  readonly masters: Masters;
  /** Returns the milliseconds since the node was last heard from by any master that `master` can reach. */
  readonly silentMs: (node: string, master: number) => number;
  /** Returns true when the leader should wrongly mark a healthy node as lost. */
  readonly isHasty: () => boolean;
  /** An injected bug: the leader waits only for the lease duration, without a safety margin. */
  readonly hasNoMargin: boolean;
}

export class Leader {
  readonly #id: number;
  readonly #options: LeaderOptions;
  #term: number | undefined;
  /** Maps each epoch to the time at which this leader first saw it revoked. */
  readonly #knownMs = new Map<string, number>();
  readonly #detaching = new Set<string>();
  /** The maximum latency of the driver. */
  readonly #slownessMs: number;

  constructor(id: number, options: LeaderOptions) {
    this.#id = id;
    this.#options = options;
    this.#slownessMs = options.prng.pick([20, 200, 1_500]);
    this.#again();
  }

  #again(): void {
    const { queue, masters } = this.#options;
    queue.at(passMs, () =>
      masters.on(this.#id, () => {
        const term = masters.beliefs[this.#id];
        if (term !== this.#term) {
          this.#knownMs.clear();
          this.#detaching.clear();
        }
        this.#term = term;
        if (term !== undefined) this.#pass(masters.known(this.#id));
        this.#again();
      }),
    );
  }

  #pass(state: State): void {
    for (const node of Object.values(state.nodes)) {
      this.#judge(node);
      this.#takeOver(node.metadata!.name!);
    }
    this.#keepPod(state);
    this.#attach(state);
  }

  #write(change: Change, done?: () => void): void {
    this.#options.masters.commit(this.#id, this.#term, change, done);
  }

  #judge(node: Node): void {
    const { silentMs, isHasty } = this.#options;
    const { name = '' } = node.metadata!;
    const status = silentMs(name, this.#id) > graceMs || isHasty() ? 'Unknown' : 'True';
    if (readiness(node) === status) return;
    this.#write((now) => {
      const known = now.nodes[name]!;
      const conditions = [{ type: 'Ready', status }];
      return { ...now, nodes: { ...now.nodes, [name]: { ...known, status: { ...known.status, conditions } } } };
    });
  }

  #takeOver(name: string): void {
    const { masters, queue, hasNoMargin } = this.#options;
    const term = this.#term;
    masters.read(this.#id, (fresh) => {
      if (this.#term !== term) return;
      // As in the real controller, the Node is read fresh and the other objects come from a cache.
      const { pod, attachments } = masters.known(this.#id);
      const node = fresh.nodes[name]!;
      const record = recordOf(node);
      if (record.state === 'revoked' && !this.#knownMs.has(record.epoch)) this.#knownMs.set(record.epoch, queue.nowMs);
      const knownForMs = queue.nowMs - (this.#knownMs.get(record.epoch) ?? queue.nowMs);
      const pods = pod?.spec?.nodeName === name && isLeased(pod) ? [{ pod, isOver: false, volumes: ['data'] }] : [];
      const own = attachments.filter(({ spec }) => spec.nodeName === name);
      const step = planTakeover({
        record,
        isLost: readiness(node) === 'Unknown' && Object.values(fresh.nodes).some((one) => readiness(one) === 'True'),
        knownForMs: knownForMs + (hasNoMargin ? marginMs : 0),
        pods,
        attached: own.map(() => 'data'),
      });
      if (step.do === 'revoke') this.#record(node, { epoch: `${term}-${queue.nowMs}`, state: 'revoked' });
      if (step.do === 'free') this.#record(node, { epoch: record.epoch, state: 'free', volumes: step.volumes });
      if (step.do === 'open') this.#record(node, { epoch: record.epoch, state: 'open' });
      if (step.do !== 'take') return;
      for (const taken of step.pods) this.#write((now) => withoutPod(now, taken.pod));
      if (step.pods.length === 0) for (const one of own) this.#write((now) => withoutAttachment(now, one, false));
    });
  }

  /** Writes the record only if the Node has not changed since it was read. */
  #record(read: Node, record: LeaseRecord): void {
    const { name = '', annotations } = read.metadata!;
    this.#write((now) => {
      if (now.nodes[name] !== read) return undefined;
      const metadata = {
        ...read.metadata,
        annotations: { ...annotations, [recordAnnotation]: JSON.stringify(record) },
      };
      return { ...now, nodes: { ...now.nodes, [name]: { ...read, metadata } } };
    });
  }

  #keepPod({ pod, nodes }: State): void {
    const able = Object.values(nodes).filter((node) => readiness(node) === 'True');
    if (pod || able.length === 0) return;
    const { prng, queue } = this.#options;
    const nodeName = prng.pick(able).metadata!.name!;
    const uid = `pod-${this.#term}-${queue.nowMs}`;
    this.#write((now) =>
      now.pod ? undefined : { ...now, pod: { metadata: { name: 'db-0', uid }, spec: { nodeName, containers: [] } } },
    );
  }

  #attach({ pod, attachments, nodes }: State): void {
    const { queue } = this.#options;
    const { attach, detach } = planAttachments(volume, {
      pods: pod ? [pod] : [],
      attachments,
      node: (name) => nodes[name],
      nowMs: queue.nowMs,
      unwantedSinceMs: () => undefined,
    });
    for (const one of attach) {
      const metadata = {
        ...one.metadata,
        uid: `${this.#term}-${queue.nowMs}`,
        creationTimestamp: new Date(queue.nowMs).toISOString(),
      };
      const isThere = (now: State) => now.attachments.some((other) => other.metadata?.name === one.metadata?.name);
      this.#write((now) =>
        isThere(now) ? undefined : { ...now, attachments: [...now.attachments, { ...one, metadata }] },
      );
    }
    for (const one of detach) this.#write((now) => withoutAttachment(now, one, false));
    for (const one of attachments) this.#askDriver(one);
  }

  #askDriver(one: VolumeAttachment): void {
    const { queue, prng, masters } = this.#options;
    const { uid = '', deletionTimestamp } = one.metadata!;
    const key = `${uid} ${deletionTimestamp}`;
    if (this.#detaching.has(key) || (!deletionTimestamp && one.status?.attached)) return;
    this.#detaching.add(key);
    queue.at(prng.integer(5, this.#slownessMs), () =>
      masters.on(this.#id, () => {
        this.#write(
          (now) =>
            deletionTimestamp
              ? withoutAttachment(now, one, true)
              : {
                  ...now,
                  attachments: now.attachments.map((other) =>
                    other.metadata?.uid === uid ? { ...other, status: { attached: true } } : other,
                  ),
                },
          () => this.#detaching.delete(key),
        );
      }),
    );
    queue.at(10_000, () => this.#detaching.delete(key));
  }
}

function readiness({ status }: Node): string | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status;
}

function withoutPod(state: State, { metadata }: Pod): State | undefined {
  return state.pod?.metadata?.uid === metadata?.uid ? { ...state, pod: undefined } : undefined;
}

/**
 * Removes the attachment if `isDetached`, and otherwise only sets its `deletionTimestamp`. Returns undefined if nothing
 * would change.
 */
function withoutAttachment(state: State, { metadata }: VolumeAttachment, isDetached: boolean): State | undefined {
  const isIt = (one: VolumeAttachment) => one.metadata?.uid === metadata?.uid;
  if (!state.attachments.some((one) => isIt(one) && (isDetached || !one.metadata?.deletionTimestamp))) return undefined;
  const marked = (one: VolumeAttachment) => ({ ...one, metadata: { ...one.metadata, deletionTimestamp: 'now' } });
  const attachments = isDetached
    ? state.attachments.filter((one) => !isIt(one))
    : state.attachments.map((one) => (isIt(one) ? marked(one) : one));
  return { ...state, attachments };
}
