/**
 * Models a node: the agent with the real lease rules, its watchdog, and the actual mount state. The agent's process can
 * be paused, killed and restarted, and its machine can be powered off.
 */
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { attachmentName, volumeInUse } from '../../src/api/volume-binding/attachment.ts';
import type { Prng } from '../../src/lib/prng.ts';
import { answerAsk, type LeaseAnswer, type LeaseAsk } from '../../src/volume-lease/answer.ts';
import type { HeldLeaseState } from '../../src/volume-lease/held-lease.ts';
import { PodLeases } from '../../src/volume-lease/pod-leases.ts';
import { isLeased, killEarlyMs, leasedCondition } from '../../src/volume-lease/terms.ts';
import type { EventQueue } from '../event-queue.ts';
import { type Change, type Masters, masterCount } from './masters.ts';
import { csi } from './volume.ts';

const heartbeatMs = 2_000;
const workMs = 400;
const watchdogMs = 1_000;
/** The timeout of one mount attempt. */
const patienceMs = 5_000;

export interface AgentOptions {
  readonly queue: EventQueue;
  readonly prng: Prng;
  readonly masters: Masters;
  readonly onMounted: (node: string) => void;
  readonly onHeard: (node: string, master: number) => void;
  /** The fraction of messages that are delayed by up to 25 seconds while `masters.isSlow` is set. */
  readonly lateness: number;
  /** An injected bug: the lease starts when the response arrives, not when the request was sent. */
  readonly countsFromAnswer: boolean;
}

export class Agent {
  readonly name: string;
  readonly #options: AgentOptions;
  /** The agent's clock has its own rate and offset. */
  readonly #rate: number;
  readonly #baseMs: number;
  /** Identifies the agent's current process. It changes with every start. */
  #process = 0;
  #pausedUntilMs = 0;
  #leases: PodLeases;
  /** The persisted state, which the watchdog and the next agent process read. */
  #kept: { lease: HeldLeaseState; pods: readonly string[] } | undefined;
  #isWorking = false;
  /** Whether the driver is mounting. The driver continues if the agent dies, and runs one operation at a time. */
  #isMounting = false;
  #needsVolume = false;
  /** The UID of the pod whose containers have the volume mounted. */
  mountedFor: string | undefined;
  /** The masters whose messages do not reach this agent, and the masters that its messages do not reach. */
  readonly deafTo = new Set<number>();
  readonly unheardBy = new Set<number>();
  isOff = false;

  constructor(name: string, options: AgentOptions) {
    this.name = name;
    this.#options = options;
    this.#rate = 1 + (options.prng.float() - 0.5) / 500;
    this.#baseMs = options.prng.integer(0, 1e9);
    this.#leases = new PodLeases({ nowMs: () => this.#nowMs });
    this.#start();
    this.#watch();
  }

  get #nowMs(): number {
    return this.#baseMs + this.#options.queue.nowMs * this.#rate;
  }

  pause(forMs: number): void {
    this.#pausedUntilMs = this.#options.queue.nowMs + forMs;
  }

  /** Simulates SIGKILL, and starts a new process after `afterMs`. */
  restart(afterMs: number): void {
    const died = ++this.#process;
    this.#options.queue.at(afterMs, () => {
      if (!this.isOff && this.#process === died) this.#start();
    });
  }

  powerOff(): void {
    this.isOff = true;
    this.#process++;
    this.mountedFor = undefined;
    // Invalidates the persisted lease, because a lease is valid only for the boot in which it was granted. The list of
    // pods that require it is kept.
    if (this.#kept) this.#kept = { ...this.#kept, lease: { epoch: '', untilMs: Number.NEGATIVE_INFINITY } };
  }

  powerOn(): void {
    if (!this.isOff) return;
    this.isOff = false;
    this.#start();
  }

  #start(): void {
    this.#isWorking = false;
    this.#needsVolume = false;
    this.#leases = new PodLeases({ nowMs: () => this.#nowMs, ...this.#kept });
    const process = ++this.#process;
    const every = (intervalMs: number, run: () => void) => {
      this.#options.queue.at(intervalMs, () => {
        if (this.#process !== process) return;
        this.#on(() => {
          run();
          every(intervalMs, run);
        });
      });
    };
    every(heartbeatMs, () => this.#beat());
    every(workMs, () => this.#work());
  }

  /** Calls `run` in the current process once it is not paused. Drops the call if the process dies first. */
  #on(run: () => void): void {
    const process = this.#process;
    const { queue } = this.#options;
    const leftMs = this.#pausedUntilMs - queue.nowMs;
    if (leftMs <= 0) run();
    else queue.at(leftMs, () => this.#process === process && this.#on(run));
  }

  #save(): void {
    this.#kept = { lease: this.#leases.state, pods: this.#leases.pods };
  }

  #beat(): void {
    const { masters, onHeard } = this.#options;
    const ask = this.#leases.pods.length > 0 ? this.#leases.ask() : undefined;
    for (let master = 0; master < masterCount; master++)
      this.#send(master, () => {
        onHeard(this.name, master);
        if (ask) masters.read(master, (state) => this.#reply(master, ask, state.nodes[this.name]));
      });
  }

  #reply(master: number, ask: LeaseAsk, node: Node | undefined): void {
    const answer = answerAsk(ask, node);
    const process = this.#process;
    this.#receive(master, () => {
      if (this.#process === process) this.#on(() => this.#take(answer));
    });
  }

  #take(answer: LeaseAnswer): void {
    this.#leases.take(this.#options.countsFromAnswer ? { ...answer, askedMs: this.#nowMs } : answer);
    this.#save();
  }

  /** Models a pod worker, which runs one operation at a time. */
  #work(): void {
    const master = this.#reached();
    if (master !== undefined) this.#reportInUse(master);
    if (this.#isWorking) return;
    const wanted = master === undefined ? undefined : this.#options.masters.known(master).pod;
    const uid = this.mountedFor;
    const isGone = master !== undefined && uid !== undefined && (wanted?.metadata?.uid !== uid || isDeleted(wanted));
    if (uid !== undefined && (isGone || !this.#leases.isUsable)) this.#letGo(uid);
    else if (master !== undefined && !this.#isMounting && wanted?.spec?.nodeName === this.name)
      this.#care(master, wanted);
    for (const pod of this.#leases.pods)
      if (pod !== this.mountedFor && !this.#isWorking && !this.#isMounting) this.#leases.released(pod);
  }

  #care(master: number, pod: Pod): void {
    const uid = pod.metadata!.uid!;
    if (isDeleted(pod)) {
      this.#leases.forget(uid);
      this.#options.masters.commit(master, undefined, (state) =>
        state.pod?.metadata?.uid === uid ? { ...state, pod: undefined } : undefined,
      );
    } else if (!this.#leases.has(uid)) {
      this.#leases.add(uid);
      this.#save();
    } else {
      if (!isLeased(pod)) this.#mark(master, uid);
      if (this.mountedFor === undefined && this.#leases.isUsable) this.#mount(master, uid);
    }
  }

  #mark(master: number, uid: string): void {
    const status = { phase: 'Running', conditions: [{ type: leasedCondition, status: 'True' }] };
    this.#options.masters.commit(master, undefined, (state) =>
      state.pod?.metadata?.uid === uid ? { ...state, pod: { ...state.pod, status } } : undefined,
    );
  }

  /**
   * Checks that the pod still exists and its volume is attached, reports the volume as in use, and only then has the
   * driver mount it.
   */
  #mount(master: number, uid: string): void {
    const { masters, queue, prng, onMounted } = this.#options;
    const process = this.#process;
    const deadlineMs = queue.nowMs + patienceMs;
    let isGivenUp = false;
    const giveUp = () => {
      if (isGivenUp || this.#process !== process) return;
      isGivenUp = true;
      this.#isWorking = false;
      this.#needsVolume = false;
    };
    /**
     * Runs the next step if the process is still the same. The process may have been paused, so the deadline and the
     * lease are checked again.
     */
    const next = (run: () => void) =>
      this.#receive(master, () =>
        this.#on(() => {
          if (this.#process !== process || isGivenUp) return;
          if (queue.nowMs < deadlineMs && this.#leases.isUsable) run();
          else giveUp();
        }),
      );
    this.#isWorking = true;
    this.#leases.begin(uid);
    queue.at(patienceMs, () => {
      if (!this.#isMounting) this.#on(giveUp);
    });
    masters.read(master, ({ pod, attachments }) => {
      const attachment = attachments.find(({ metadata }) => metadata?.name === attachmentName(csi, this.name));
      const isAttached = attachment?.status?.attached === true && !attachment.metadata?.deletionTimestamp;
      if (!isAttached || pod?.metadata?.uid !== uid || isDeleted(pod)) return;
      next(() => {
        this.#needsVolume = true;
        this.#reportInUse(master, () =>
          next(() => {
            this.#isMounting = true;
            queue.at(prng.integer(1, 1_500), () => {
              this.#isMounting = false;
              if (this.isOff) return;
              this.mountedFor = uid;
              onMounted(this.name);
              giveUp();
            });
          }),
        );
      });
    });
  }

  #letGo(uid: string): void {
    const { queue, prng } = this.#options;
    const process = this.#process;
    this.#isWorking = true;
    queue.at(prng.integer(100, 4_000), () => {
      if (this.mountedFor === uid) this.mountedFor = undefined;
      if (this.#process !== process) return;
      this.#on(() => {
        this.#isWorking = false;
        this.#leases.released(uid);
      });
    });
  }

  /** Reports the volumes in use if the masters' record differs, or if the caller passes `done`. */
  #reportInUse(master: number, done?: () => void): void {
    const isNeeded = this.#needsVolume || this.#isMounting || this.mountedFor !== undefined;
    const volumesInUse = isNeeded ? [volumeInUse(csi)] : [];
    const known = this.#options.masters.known(master).nodes[this.name]?.status?.volumesInUse ?? [];
    if (!done && known.length === volumesInUse.length) return;
    const change: Change = (state) => {
      const node = state.nodes[this.name]!;
      const next = { ...node, status: { ...node.status, volumesInUse } };
      return { ...state, nodes: { ...state.nodes, [this.name]: next } };
    };
    this.#options.masters.commit(master, undefined, change, done);
  }

  /** Models the watchdog, a separate process that acts on the agent's persisted state. */
  #watch(): void {
    const { queue, prng } = this.#options;
    const isOver = this.#kept !== undefined && this.#nowMs >= this.#kept.lease.untilMs - killEarlyMs;
    const uid = this.mountedFor;
    const tookMs = isOver && uid !== undefined ? prng.integer(10, 5_500) : 0;
    queue.at(tookMs, () => {
      if (tookMs > 0 && this.mountedFor === uid) this.mountedFor = undefined;
      queue.at(watchdogMs, () => this.#watch());
    });
  }

  #reached(): number | undefined {
    const { masters } = this.#options;
    for (let id = 0; id < masterCount; id++)
      if (masters.isRunning(id) && !this.deafTo.has(id) && !this.unheardBy.has(id)) return id;
    return undefined;
  }

  #send(master: number, run: () => void): void {
    const { queue, masters } = this.#options;
    queue.at(this.#delayMs(), () => {
      if (!this.unheardBy.has(master)) masters.on(master, run);
    });
  }

  #receive(master: number, run: () => void): void {
    this.#options.queue.at(this.#delayMs(), () => {
      if (!this.deafTo.has(master)) run();
    });
  }

  /** Returns a message's latency. Some messages are delayed by seconds, as in a network queue. */
  #delayMs(): number {
    const { prng, masters, lateness } = this.#options;
    return masters.isSlow && prng.chance(lateness) ? prng.integer(0, 25_000) : prng.integer(1, 30);
  }
}

function isDeleted({ metadata }: Pod): boolean {
  return metadata?.deletionTimestamp !== undefined;
}
