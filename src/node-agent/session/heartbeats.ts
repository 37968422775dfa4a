/**
 * Liveness: one stream to every master, a small message each interval. A master that does not answer is tried again and
 * again. The master of a large cluster allows longer pauses, which a node takes while it has nothing to report or to ask.
 */
import { DispatcherService, type HeartbeatResponse } from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import type { Clock } from '../../lib/clock.ts';
import type { LeaseAnswer, LeaseAsk } from '../../volume-lease/answer.ts';
import type { RegistryAnswer } from '../images/registry-answer.ts';
import { ContentReport } from './content-report.ts';
import { ImageReport } from './image-report.ts';
import type { DispatcherClient } from './master-channel.ts';
import type { Masters } from './masters.ts';

export const DEFAULT_HEARTBEAT_INTERVAL_MS = 1_000;
/** A master that has answered no heartbeat for this long is silent. Stalls of the agent itself do not count. */
export const SILENCE_MS = 6_000;

/** The node's lease for volumes that move when it is lost: asked for with heartbeats. */
export interface LeaseHolder {
  /** Undefined: the node needs none. */
  ask(): LeaseAsk | undefined;
  /** It was granted of late: one master is enough to ask. */
  isFresh(intervalMs: number): boolean;
  take(answer: LeaseAnswer): void;
  /** Whether the session's master knows of leases. */
  offered(areOffered: boolean): void;
}

export interface SilenceListener {
  /** Called with every beat while the master is silent. */
  silent(address: string): void;
  /** The connection to the master was dead, and there is a new one. */
  replaced(address: string): void;
}

interface StreamPace {
  /** What the master allows. */
  idleIntervalMs: number;
  /** When the last heartbeat said that the next one would come. */
  dueMs: number;
}

type HeartbeatStream = ReturnType<typeof openStream>;

function openStream(client: DispatcherClient) {
  return client.bidiStream(DispatcherService.method.heartbeat);
}

export class Heartbeats {
  readonly #masters: Masters;
  readonly #clock: Clock;
  readonly #incarnation: string;
  readonly #lease: LeaseHolder | undefined;
  readonly #streams = new Map<string, HeartbeatStream>();
  /** Masters to which a connection is being made. */
  readonly #connecting = new Set<string>();
  #stopped = false;
  #intervalMs = DEFAULT_HEARTBEAT_INTERVAL_MS;
  #cancelTimer: (() => void) | undefined;
  #unreachable: readonly string[] = [];
  /** Undefined: this node gives nothing to others. */
  #content: ReadonlySet<string> | undefined;
  readonly #answers: () => readonly RegistryAnswer[];
  readonly #reports = new WeakMap<HeartbeatStream, { readonly content: ContentReport; readonly images: ImageReport }>();
  /** When each master first answered on its present stream, and when it last did. */
  readonly #answeredMs = new Map<string, { readonly first: number; last: number }>();
  /** For how long each stream has waited for an answer. Absent: it waits for none. */
  readonly #unansweredMs = new WeakMap<HeartbeatStream, number>();
  readonly #overloaded = new WeakSet<HeartbeatStream>();
  readonly #paces = new WeakMap<HeartbeatStream, StreamPace>();
  #beatMs = 0;
  #listener: SilenceListener | undefined;

  /** `answers`: what registries have told this node. */
  constructor(
    masters: Masters,
    incarnation: string,
    clock: Clock,
    lease?: LeaseHolder,
    answers: () => readonly RegistryAnswer[] = () => [],
  ) {
    this.#answers = answers;
    this.#masters = masters;
    this.#lease = lease;
    this.#incarnation = incarnation;
    this.#clock = clock;
  }

  start(listener?: SilenceListener): void {
    this.#listener = listener;
    this.#beat();
  }

  /** As a master's Welcome says; 0 keeps the default. */
  setInterval(intervalMs: number): void {
    this.#intervalMs = intervalMs > 0 ? intervalMs : DEFAULT_HEARTBEAT_INTERVAL_MS;
  }

  /** Milliseconds for which the master has been answering; 0 if it does not now. */
  answeredForMs(address: string): number {
    const answered = this.#answeredMs.get(address);
    const nowMs = this.#clock.monotonicMs();
    const stream = this.#streams.get(address);
    const pauseMs = Math.max(this.#intervalMs, (stream && this.#paces.get(stream)?.idleIntervalMs) ?? 0);
    return answered && nowMs - answered.last <= pauseMs + this.#intervalMs ? nowMs - answered.first : 0;
  }

  /** The master has a connection, but has stopped answering: it is busy, frozen or cut off. */
  isSilent(address: string): boolean {
    return this.#waitedMs(address) >= SILENCE_MS;
  }

  /** Not the opposite of {@link isSilent}: masters that stall together do not reach that limit in the same beat. */
  isAnswering(address: string): boolean {
    return this.#answeredMs.has(address) && this.#waitedMs(address) < SILENCE_MS / 2;
  }

  /** A master that answers has not done so since then, so {@link isOverloaded} may be out of date. */
  awaitsAnswerSince(sinceMs: number): boolean {
    return [...this.#answeredMs].some(([address, { last }]) => last < sinceMs && !this.isSilent(address));
  }

  /** As the master said with its last answer. */
  isOverloaded(address: string): boolean {
    const stream = this.#streams.get(address);
    return stream !== undefined && this.#overloaded.has(stream);
  }

  #waitedMs(address: string): number {
    const stream = this.#streams.get(address);
    return (stream && this.#unansweredMs.get(stream)) ?? 0;
  }

  /** Neighbours that cannot be reached: told with every beat, and with one more now. */
  setUnreachable(nodes: readonly string[]): void {
    this.#unreachable = nodes;
    this.beatNow();
  }

  /** Blobs of images that other nodes can have from here: told to every master. */
  setContent(digests: readonly string[]): void {
    this.#content = new Set(digests);
    this.beatNow();
  }

  /** There is something to tell or to ask. */
  beatNow(): void {
    this.endPauses();
    this.#cancelTimer?.();
    if (!this.#stopped) this.#beat();
  }

  /** The next beat goes to every master, whose answer says whether it is overloaded. */
  endPauses(): void {
    for (const stream of this.#streams.values()) this.#paces.get(stream)!.dueMs = 0;
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    for (const stream of this.#streams.values()) stream.cancel();
    this.#streams.clear();
  }

  #beat(): void {
    const nowMs = this.#clock.monotonicMs();
    const waitedMs = Math.min(nowMs - this.#beatMs, this.#intervalMs);
    this.#beatMs = nowMs;
    let isAsked = false;
    for (const address of this.#masters.addresses) {
      const stream = this.#streams.get(address);
      if (!stream) {
        this.#connect(address);
        continue;
      }
      const unansweredMs = this.#unansweredMs.get(stream);
      if (unansweredMs !== undefined) this.#unansweredMs.set(stream, unansweredMs + waitedMs);
      if (this.isSilent(address)) void this.#onSilence(address, stream);
      // A master that takes nothing in is not fed more: its buffer would only grow.
      const isFull = stream.writableNeedDrain;
      const isSent = !isFull && this.#send(stream, !isAsked);
      if (unansweredMs === undefined && (isFull || isSent)) this.#unansweredMs.set(stream, 0);
      if (isSent) isAsked = this.#lease?.isFresh(this.#intervalMs) === true;
    }
    this.#cancelTimer = this.#clock.setTimer(this.#intervalMs, () => this.#beat());
  }

  async #onSilence(address: string, stream: HeartbeatStream): Promise<void> {
    this.#listener?.silent(address);
    const isSilent = () => this.#streams.get(address) === stream && this.isSilent(address);
    if (!(await this.#masters.replace(address, isSilent)) || this.#stopped) return;
    this.#streams.delete(address);
    this.#answeredMs.delete(address);
    stream.cancel();
    this.#connect(address);
    this.#listener?.replaced(address);
  }

  /** False: the stream is in a pause. */
  #send(stream: HeartbeatStream, asksForLease: boolean): boolean {
    const leaseAsk = this.#lease?.ask();
    const ask = asksForLease ? leaseAsk : undefined;
    const report = this.#reports.get(stream);
    const content = this.#content && report?.content.next(this.#content);
    const images = report?.images.next(this.#answers()) ?? [];
    const pace = this.#paces.get(stream)!;
    const nowMs = this.#clock.monotonicMs();
    // Reports expire, and the volumes of a lost node should move without further delay.
    const mayPause = leaseAsk === undefined && this.#unreachable.length === 0;
    if (mayPause && !content && images.length === 0 && nowMs + this.#intervalMs / 2 < pace.dueMs) return false;
    const nextMs = mayPause && pace.idleIntervalMs > this.#intervalMs ? pace.idleIntervalMs : 0;
    pace.dueMs = nowMs + nextMs;
    stream.write({
      incarnation: this.#incarnation,
      nextMs,
      unreachableNodes: [...this.#unreachable],
      // Rounded down: a lease may only seem to be older than it is.
      ...(ask && { volumeLease: { askedMs: BigInt(Math.floor(ask.askedMs)), epoch: ask.epoch } }),
      ...(content && { content }),
      ...(images.length > 0 && { images }),
    });
    return true;
  }

  /** What fails is tried again with the next beat. */
  #connect(address: string): void {
    if (this.#connecting.has(address)) return;
    this.#connecting.add(address);
    const settle = (client?: DispatcherClient) => {
      this.#connecting.delete(address);
      if (client && !this.#stopped) this.#open(address, client);
    };
    this.#masters.connect(address).then(settle, () => settle());
  }

  /** A stream that ends is opened again with the next beat. */
  #open(address: string, client: DispatcherClient): void {
    const stream = openStream(client);
    const forget = () => {
      if (this.#streams.get(address) !== stream) return;
      this.#streams.delete(address);
      this.#answeredMs.delete(address);
    };
    stream.on('error', forget);
    stream.on('end', forget);
    const pace: StreamPace = { idleIntervalMs: 0, dueMs: 0 };
    this.#paces.set(stream, pace);
    stream.on('data', ({ volumeLease, overloaded, idleIntervalMs }: HeartbeatResponse) => {
      if (!volumeLease) pace.idleIntervalMs = idleIntervalMs;
      if (overloaded) this.#overloaded.add(stream);
      else if (!volumeLease) this.#overloaded.delete(stream);
      this.#unansweredMs.delete(stream);
      if (volumeLease) this.#lease?.take({ ...volumeLease, askedMs: Number(volumeLease.askedMs) });
      const nowMs = this.#clock.monotonicMs();
      this.#answeredMs.set(address, { first: this.#answeredMs.get(address)?.first ?? nowMs, last: nowMs });
    });
    this.#streams.set(address, stream);
    this.#reports.set(stream, { content: new ContentReport(), images: new ImageReport() });
    this.#send(stream, true);
  }
}
