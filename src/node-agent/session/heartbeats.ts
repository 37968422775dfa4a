/**
 * Sends liveness heartbeats: one stream to every master, with a message per interval. Heartbeats also carry volume
 * lease requests, unreachable neighbors and image reports. A master that does not respond is retried indefinitely. In a
 * large cluster the masters allow a longer interval, which a node uses while it has nothing to report or request.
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
/**
 * A master that has not responded to heartbeats for this long counts as silent. Stalls of the agent itself are not
 * counted.
 */
export const SILENCE_MS = 6_000;

/** The node's volume lease, which heartbeats request. It covers volumes that fail over when the node is lost. */
export interface LeaseHolder {
  /** Returns the next lease request, or undefined if the node needs no lease. */
  ask(): LeaseAsk | undefined;
  /** Whether the lease was granted recently, so that requesting it from one master is enough. */
  isFresh(intervalMs: number): boolean;
  take(answer: LeaseAnswer): void;
  /** Reports whether the session's master supports volume leases. */
  offered(areOffered: boolean): void;
}

export interface SilenceListener {
  /** Called at every heartbeat interval while the master is silent. */
  silent(address: string): void;
  /** Called when the connection to a silent master has been replaced with a new one. */
  replaced(address: string): void;
}

interface StreamPace {
  /** The idle heartbeat interval that the master allows. */
  idleIntervalMs: number;
  /** The time of the next heartbeat, as announced in the last one, or 0 after `endPauses`. */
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
  /** The masters to which a connection is being opened. */
  readonly #connecting = new Set<string>();
  #stopped = false;
  #intervalMs = DEFAULT_HEARTBEAT_INTERVAL_MS;
  #cancelTimer: (() => void) | undefined;
  #unreachable: readonly string[] = [];
  /** The digests of the blobs that this node shares. Undefined until `setContent` is called. */
  #content: ReadonlySet<string> | undefined;
  readonly #answers: () => readonly RegistryAnswer[];
  readonly #reports = new WeakMap<HeartbeatStream, { readonly content: ContentReport; readonly images: ImageReport }>();
  /** The times of each master's first and last response on its current stream. */
  readonly #answeredMs = new Map<string, { readonly first: number; last: number }>();
  /** How long each stream has been waiting for a response. No entry means that it is not waiting. */
  readonly #unansweredMs = new WeakMap<HeartbeatStream, number>();
  readonly #overloaded = new WeakSet<HeartbeatStream>();
  readonly #paces = new WeakMap<HeartbeatStream, StreamPace>();
  #beatMs = 0;
  #listener: SilenceListener | undefined;

  /** `answers` returns the image names that registries have resolved for this node. */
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

  /** Sets the interval from a master's Welcome. 0 selects the default. */
  setInterval(intervalMs: number): void {
    this.#intervalMs = intervalMs > 0 ? intervalMs : DEFAULT_HEARTBEAT_INTERVAL_MS;
  }

  /**
   * Returns for how many milliseconds the master has been responding on its current stream, or 0 if it has not
   * responded recently.
   */
  answeredForMs(address: string): number {
    const answered = this.#answeredMs.get(address);
    const nowMs = this.#clock.monotonicMs();
    const stream = this.#streams.get(address);
    const pauseMs = Math.max(this.#intervalMs, (stream && this.#paces.get(stream)?.idleIntervalMs) ?? 0);
    return answered && nowMs - answered.last <= pauseMs + this.#intervalMs ? nowMs - answered.first : 0;
  }

  /** Whether the master is connected but has stopped responding, because it is busy, frozen or partitioned. */
  isSilent(address: string): boolean {
    return this.#waitedMs(address) >= SILENCE_MS;
  }

  /**
   * Whether the master has responded on its current stream, and no response is overdue by half of `SILENCE_MS` or more.
   * This is stricter than `!isSilent`, because masters that stall together do not become silent at the same heartbeat.
   */
  isAnswering(address: string): boolean {
    return this.#answeredMs.has(address) && this.#waitedMs(address) < SILENCE_MS / 2;
  }

  /**
   * Whether any master that has responded on its current stream has not done so since `sinceMs`, but does not count as
   * silent yet. {@link isOverloaded} may then be stale.
   */
  awaitsAnswerSince(sinceMs: number): boolean {
    return [...this.#answeredMs].some(([address, { last }]) => last < sinceMs && !this.isSilent(address));
  }

  /**
   * Whether the master last reported itself as overloaded on its current stream. A response with a volume lease can set
   * this state but does not clear it.
   */
  isOverloaded(address: string): boolean {
    const stream = this.#streams.get(address);
    return stream !== undefined && this.#overloaded.has(stream);
  }

  #waitedMs(address: string): number {
    const stream = this.#streams.get(address);
    return (stream && this.#unansweredMs.get(stream)) ?? 0;
  }

  /** Sets the unreachable neighbors, which every heartbeat reports, and sends a heartbeat now. */
  setUnreachable(nodes: readonly string[]): void {
    this.#unreachable = nodes;
    this.beatNow();
  }

  /** Sets the image blobs that this node can share. They are reported to every master. */
  setContent(digests: readonly string[]): void {
    this.#content = new Set(digests);
    this.beatNow();
  }

  /** Sends a heartbeat now, because there is something to report or request. */
  beatNow(): void {
    this.endPauses();
    this.#cancelTimer?.();
    if (!this.#stopped) this.#beat();
  }

  /** Makes the next heartbeat go to every master, so that their responses update the overload state. */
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
      // Nothing is written to a stream with backpressure, because its buffer would only grow.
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

  /** Returns false if nothing was sent, because the stream is in its idle interval. */
  #send(stream: HeartbeatStream, asksForLease: boolean): boolean {
    const leaseAsk = this.#lease?.ask();
    const ask = asksForLease ? leaseAsk : undefined;
    const report = this.#reports.get(stream);
    const content = this.#content && report?.content.next(this.#content);
    const images = report?.images.next(this.#answers()) ?? [];
    const pace = this.#paces.get(stream)!;
    const nowMs = this.#clock.monotonicMs();
    // The idle interval is not used while the node needs a volume lease or has unreachable neighbors: leases and
    // reports of unreachable nodes expire unless they are repeated, and a lost node's volumes should move without extra
    // delay.
    const mayPause = leaseAsk === undefined && this.#unreachable.length === 0;
    if (mayPause && !content && images.length === 0 && nowMs + this.#intervalMs / 2 < pace.dueMs) return false;
    const nextMs = mayPause && pace.idleIntervalMs > this.#intervalMs ? pace.idleIntervalMs : 0;
    pace.dueMs = nowMs + nextMs;
    stream.write({
      incarnation: this.#incarnation,
      nextMs,
      unreachableNodes: [...this.#unreachable],
      // Rounded down, so that the lease can only appear older than it is.
      ...(ask && { volumeLease: { askedMs: BigInt(Math.floor(ask.askedMs)), epoch: ask.epoch } }),
      ...(content && { content }),
      ...(images.length > 0 && { images }),
    });
    return true;
  }

  /** Connects to the master and opens its stream. A failed connection is retried with the next heartbeat. */
  #connect(address: string): void {
    if (this.#connecting.has(address)) return;
    this.#connecting.add(address);
    const settle = (client?: DispatcherClient) => {
      this.#connecting.delete(address);
      if (client && !this.#stopped) this.#open(address, client);
    };
    this.#masters.connect(address).then(settle, () => settle());
  }

  /** Opens the heartbeat stream to the master. A stream that closes is reopened with the next heartbeat. */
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
