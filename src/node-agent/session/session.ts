/**
 * The node's session with the masters: one stream to one of them at a time, the next one when it breaks. Assignments come in, reports go out.
 * Each new session begins with the status of every pod: meanwhile masters may have written over what was reported.
 * Invariants: a report is forgotten only once it is acknowledged; assignments are resumed from the revision that was taken in; without any
 * master nothing changes on the node.
 */
import { randomUUID } from 'node:crypto';
import type * as grpc from '@grpc/grpc-js';
import type { Node, NodeStatus, PodStatus } from '../../api/generated/types/core-v1.ts';
import type { KubernetesObject } from '../../api/types.ts';
import {
  type ContentSource,
  DispatcherService,
  type SessionResponse,
  type StatusAck,
  StatusUpdate_Kind,
  type Welcome,
} from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { Debounce } from '../../lib/async/debounce.ts';
import { turnQueue } from '../../lib/async/turn-queue.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { countCall } from '../../lib/metrics/client-metrics.ts';
import { isLeased } from '../../volume-lease/terms.ts';
import type { RegistryAnswer } from '../images/registry-answer.ts';
import type { Token, TokenAsk } from '../volumes/pod-tokens.ts';
import { Heartbeats, type LeaseHolder } from './heartbeats.ts';
import type { DispatcherClient } from './master-channel.ts';
import { MasterList, masterOrder } from './master-list.ts';
import { Masters } from './masters.ts';
import { createNodeApi, type NodeApi, refusalOf } from './node-api.ts';
import { type Batch, MAX_BATCH_UPDATES, Outbox, type StatusUpdateInit } from './outbox.ts';
import { Patience } from './patience.ts';
import type { RevocationList } from './revocation-list.ts';
import type { WantedChange, WantedSet } from './wanted-set.ts';

/**
 * Events go out together once the node has had nothing to report for this time, so that masters do not write "Created" while somebody waits
 * for the next container to run. A status goes at once, but for {@link isStarting} and what its sender lets wait; what comes while one is under
 * way waits for it and is one batch.
 */
const REST_DELAY_MS = 500;
/** They do not wait longer than that, also while masters are busy and ask for more time. */
const MAX_REST_DELAY_MS = 15_000;
const WELCOME_TIMEOUT_MS = 5_000;
/** A master that commits nothing for this long is left for another one. */
const ACK_TIMEOUT_MS = 10_000;
/** While the master is overloaded, Welcome and acknowledgements are awaited this long. */
const OVERLOAD_TIMEOUT_MS = 120_000;
/** The share of an overloaded master's sessions that leave it per timeout. If all did, they would overload the next. */
const SHED_SHARE = 0.1;
const ASK_TIMEOUT_MS = 5_000;
/** An image waits for the answer, and can be had from its registry, too. */
const FIND_TIMEOUT_MS = 1_000;
const FIRST_RETRY_MS = 50;
const MAX_RETRY_MS = 2_000;
/** A session that had to go elsewhere returns after this and up to three times as long; after each attempt in vain twice as late. */
const RETURN_MS = 5_000;
const MAX_RETURN_MS = 600_000;

export interface SessionOptions {
  readonly nodeName: string;
  readonly masters: readonly string[] | MasterList;
  readonly credentials: grpc.ChannelCredentials;
  readonly wanted: WantedSet;
  /** Absent: this node has no port of its own. */
  readonly revocations?: RevocationList | undefined;
  /** Absent: the node never has volumes that need it. */
  readonly volumeLeases?: LeaseHolder | undefined;
  /** What registries have told this node of images. */
  readonly registryAnswers?: () => readonly RegistryAnswer[];
  /** In place of {@link REST_DELAY_MS}. */
  readonly restDelayMs?: number | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** From 0 to 1. */
  readonly random: () => number;
  /** For each Hello. */
  readonly node: () => Node;
  /** As last reported, of each pod that there is something to say of. */
  readonly podStatuses: () => Iterable<{ readonly pod: PodRef; readonly status: PodStatus }>;
  /** After the wanted set has taken in a message. `complete`: it is now a whole set, confirmed by a master. */
  readonly onChanges: (changes: readonly WantedChange[], complete: boolean) => void;
}

const KIND_NAMES: Readonly<Record<number, string>> = Object.fromEntries(
  Object.entries(StatusUpdate_Kind).map(([name, value]) => [value, name]),
);

export interface PodRef {
  readonly metadata: { readonly namespace: string; readonly name: string; readonly uid: string };
}

type SessionStream = ReturnType<typeof openStream>;

/** Nothing has run yet, and nothing has gone wrong. That a pod is held to the lease counts from when masters know it. */
function isStarting(status: PodStatus): boolean {
  const { phase, reason, containerStatuses = [], initContainerStatuses = [] } = status;
  if (isLeased({ status })) return false;
  const isMade = (waiting: string | undefined) => waiting === 'ContainerCreating' || waiting === 'PodInitializing';
  const all = [...initContainerStatuses, ...containerStatuses];
  return phase === 'Pending' && !reason && all.every(({ state }) => isMade(state?.waiting?.reason));
}

function openStream(client: DispatcherClient) {
  return client.bidiStream(DispatcherService.method.session);
}

export class Session {
  readonly incarnation: string = randomUUID();
  /** @throws Error that of the last master asked */
  readonly api: NodeApi = createNodeApi((ask) => this.#askAny(ask));
  readonly #options: SessionOptions;
  readonly #list: MasterList;
  readonly #masters: Masters;
  /** The master that the session is with, or was. */
  #address = '';
  /** The master of the open stream, which may not have sent its Welcome yet. */
  #streamAddress = '';
  readonly #welcomePatience = new Patience(WELCOME_TIMEOUT_MS);
  readonly #ackPatience = new Patience(ACK_TIMEOUT_MS);
  #watchedSinceMs = 0;
  readonly #heartbeats: Heartbeats;
  readonly #outbox = new Outbox();
  /** Who waits until a master has kept the node's status: that which is yet to be sent, and that under way. */
  #untilKept: { next: (() => void)[]; sent: (() => void)[] } = { next: [], sent: [] };
  #stream: SessionStream | undefined;
  /** For when nothing comes back on the stream: the next one is to get a connection of its own. */
  #distrust: (() => void) | undefined;
  #connectingSinceMs = 0;
  /** The batch that waits for its acknowledgement. */
  #sentMs = 0;
  #isWelcome = false;
  #attempt = 0;
  #failures = 0;
  #stopped = false;
  #cancelRetry: (() => void) | undefined;
  #flushing: NodeJS.Immediate | undefined;
  readonly #rest: Debounce;
  #isRestDue = false;
  #cancelWatchdog: (() => void) | undefined;
  #cancelReturn: (() => void) | undefined;
  #returnMs = RETURN_MS;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#list = MasterList.of(options.masters);
    this.#masters = new Masters(this.#list, options.nodeName, options.credentials, options.clock);
    this.#masters.onChange(() => {
      if (!this.#isWelcome || this.#address === this.#masters.addresses[0]) return;
      this.#returnMs = RETURN_MS;
      this.#returnLater();
    });
    this.#heartbeats = new Heartbeats(
      this.#masters,
      this.incarnation,
      options.clock,
      options.volumeLeases,
      options.registryAnswers,
    );
    this.#rest = new Debounce({
      clock: options.clock,
      quietMs: options.restDelayMs ?? REST_DELAY_MS,
      mostMs: MAX_REST_DELAY_MS,
      onLull: () => {
        this.#isRestDue = true;
        this.#flush();
      },
    });
  }

  start(): void {
    const leave = (address: string) => {
      if (address === this.#streamAddress) this.#stream?.cancel();
    };
    this.#heartbeats.start({
      // If no other master answers, all may be busy, and waiting costs them less than a new session.
      silent: (address) => this.#shouldAvoid(address) && leave(address),
      replaced: leave,
    });
    this.#connect();
  }

  /** What is not acknowledged yet is lost to this process; the next one reports anew. */
  stop(): void {
    this.#stopped = true;
    this.#cancelRetry?.();
    clearImmediate(this.#flushing);
    this.#rest.cancel();
    this.#cancelWatchdog?.();
    this.#cancelReturn?.();
    this.#heartbeats.stop();
    this.#stream?.cancel();
    this.#stream = undefined;
    this.#masters.close();
  }

  /** Neighbours that this node cannot reach, for the masters to judge. */
  setUnreachable(nodes: readonly string[]): void {
    this.#heartbeats.setUnreachable(nodes);
  }

  /** Blobs of images that other nodes can have from here, as hexadecimal digests. */
  setContent(digests: readonly string[]): void {
    this.#heartbeats.setContent(digests);
  }

  /**
   * The node from which this one is to get a blob (`sha256:…`), other than those that have failed; undefined: no other has it, or no master answers. All nodes
   * ask the same master about the same blob, as long as it is there.
   */
  async findContent(digest: string, failed: readonly string[]): Promise<ContentSource | undefined> {
    const request = { digest: Buffer.from(digest.slice('sha256:'.length), 'hex'), failed: [...failed] };
    const answer = await this.#askOfImages(digest, (client, options) =>
      client.unary(DispatcherService.method.findContent, request, options),
    );
    return answer?.sources[0];
  }

  /** What the registry of an image, by its full name, said last to any node; undefined: nobody has asked it, or no master answers. */
  async findImage(name: string): Promise<RegistryAnswer | undefined> {
    const known = await this.#askOfImages(name, async (client, options) => {
      const { image } = await client.unary(DispatcherService.method.findImage, { name }, options);
      return image;
    });
    if (!known) return undefined;
    const { digest, atMs, everyPod, secrets } = known;
    return {
      name,
      digest: `sha256:${Buffer.from(digest).toString('hex')}`,
      atMs: Number(atMs),
      access: everyPod ? { everyPod } : { secrets: secrets.map((secret) => ({ ...secret, hash: '' })) },
    };
  }

  /** The first answer of masters that are there now, in an order that is the same for all nodes. */
  async #askOfImages<T>(
    what: string,
    ask: (client: DispatcherClient, options: { readonly deadline: number }) => Promise<T | undefined>,
  ): Promise<T | undefined> {
    for (const address of masterOrder(this.#masters.addresses, what)) {
      if (this.#heartbeats.answeredForMs(address) === 0) continue;
      try {
        const answer = await ask(await this.#masters.connect(address), { deadline: Date.now() + FIND_TIMEOUT_MS });
        if (answer !== undefined) return answer;
      } catch (error) {
        this.#options.logger.debug({ err: error, master: address }, 'master does not say what it knows of an image');
      }
    }
    return undefined;
  }

  /** Asks for the lease now. */
  askForLease(): void {
    this.#heartbeats.beatNow();
  }

  /** True while a master has welcomed this session. */
  get connected(): boolean {
    return this.#isWelcome;
  }

  /** @throws Error that of the last master asked */
  async issueToken(ask: TokenAsk): Promise<Token> {
    const request = { ...ask, expirationSeconds: BigInt(ask.expirationSeconds) };
    const { token, expiresAtMs } = await this.#askAny((client, options) =>
      client.unary(DispatcherService.method.issueToken, request, options),
    );
    return { token, expiresAtMs: Number(expiresAtMs) };
  }

  /** Whichever master answers first in the order of this node. */
  async #askAny<T>(ask: (client: DispatcherClient, options: { readonly deadline: number }) => Promise<T>): Promise<T> {
    let failure: unknown = new Error('no master is known');
    const isLast = (address: string) => Number(this.#heartbeats.isSilent(address));
    for (const address of this.#masters.addresses.toSorted((a, b) => isLast(a) - isLast(b))) {
      const startedMs = performance.now();
      try {
        const client = await this.#masters.connect(address);
        const answer = await ask(client, { deadline: Date.now() + ASK_TIMEOUT_MS });
        countCall({ host: address, method: 'POST', code: '200', startedMs });
        return answer;
      } catch (error) {
        const refusal = refusalOf(error);
        countCall({ host: address, method: 'POST', code: String(refusal?.code ?? '<error>'), startedMs });
        if (refusal) throw refusal;
        failure = error;
      }
    }
    throw failure;
  }

  /** That a pod is being started is told only if it takes a while: mostly it runs before anybody could have read it. */
  sendPodStatus(pod: PodRef, status: PodStatus, canWait = false): void {
    const update = { kind: StatusUpdate_Kind.POD_STATUS, ...pod.metadata, object: encode(status) };
    this.#report(update, canWait || isStarting(status));
  }

  /** The pod has stopped for good. */
  sendPodGone(pod: PodRef): void {
    this.#report({ kind: StatusUpdate_Kind.POD_GONE, ...pod.metadata });
  }

  /** A pod that stands for a static one is to be created. */
  sendMirrorPod(mirror: PodRef): void {
    this.#report({ kind: StatusUpdate_Kind.MIRROR_POD, ...mirror.metadata, object: encode(mirror) });
  }

  /** `onKept`: a master has this one, or a later one. */
  sendNodeStatus(status: NodeStatus, onKept?: () => void): void {
    if (onKept) this.#untilKept.next.push(onKept);
    this.#report({ kind: StatusUpdate_Kind.NODE_STATUS, name: this.#options.nodeName, object: encode(status) });
  }

  /** A warning goes at once, and with it what was to be told before: somebody may be looking for the reason. */
  sendEvent(event: KubernetesObject & { readonly type?: string }): void {
    const { namespace = '', name = '' } = event.metadata ?? {};
    this.#isRestDue ||= event.type === 'Warning';
    this.#report({ kind: StatusUpdate_Kind.EVENT, namespace, name, object: encode(event) });
  }

  #report(
    { kind, namespace = '', name = '', uid = '', object }: StatusUpdateInit,
    canWait = kind === StatusUpdate_Kind.EVENT,
  ): void {
    this.#outbox.add({ kind, namespace, name, uid, ...(object && { object }) }, canWait);
    if (canWait && !this.#isRestDue) this.#rest.await();
    else {
      this.#rest.disturb();
      // With what else this turn of the event loop brings.
      this.#flushing ??= setImmediate(() => {
        this.#flushing = undefined;
        this.#flush();
      });
    }
  }

  #flush(): void {
    // What waited may have been replaced meanwhile. What comes next has to wait its own time.
    this.#isRestDue &&= this.#outbox.hasLater;
    if (!this.#isWelcome || !this.#stream) return;
    const batch = this.#outbox.next(this.#isRestDue);
    if (!batch) return;
    if (hasNodeStatus(batch)) this.#untilKept = { next: [], sent: this.#untilKept.next };
    if (this.#isRestDue && batch.updates.length < MAX_BATCH_UPDATES) {
      this.#isRestDue = false;
      this.#rest.cancel();
    }
    this.#send(batch.sequence, batch.updates);
  }

  #send(sequence: bigint, updates: readonly StatusUpdateInit[]): void {
    this.#stream?.write({ message: { case: 'statuses', value: { sequence, updates: [...updates] } } });
    this.#sentMs = performance.now();
    this.#watch(this.#ackPatience, 'no acknowledgement');
  }

  #shouldAvoid(address: string): boolean {
    const heartbeats = this.#heartbeats;
    return heartbeats.isSilent(address) && this.#masters.addresses.some((other) => heartbeats.isAnswering(other));
  }

  /** Moving adds work for the masters, and helps only if another one has room. */
  #waitsOutOverload(): boolean {
    const heartbeats = this.#heartbeats;
    const hasRoom = (address: string) => heartbeats.isAnswering(address) && !heartbeats.isOverloaded(address);
    if (!heartbeats.isOverloaded(this.#streamAddress)) return false;
    return !this.#masters.addresses.some(hasRoom) || this.#options.random() >= SHED_SHARE;
  }

  #connect(): void {
    const { addresses } = this.#masters;
    const next = () => addresses[this.#attempt++ % addresses.length];
    let address = next();
    while (address !== undefined && this.#shouldAvoid(address)) address = next();
    if (this.#stopped || address === undefined) return;
    this.#connectingSinceMs = this.#options.clock.monotonicMs();
    this.#masters.connect(address).then(
      (client) => this.#open(address, client),
      (error: unknown) => this.#lost(address, error),
    );
  }

  #open(address: string, client: DispatcherClient): void {
    if (this.#stopped) return;
    const stream = openStream(client);
    this.#stream = stream;
    this.#streamAddress = address;
    this.#isWelcome = false;
    this.#distrust = () => this.#masters.distrust(address, client);
    const end = (reason: unknown) => {
      if (this.#stream === stream) this.#lost(address, reason);
    };
    stream.on('error', end);
    stream.on('end', () => end('the master ended the session'));
    const take = (response: SessionResponse) => {
      if (this.#stream !== stream) return;
      try {
        this.#receive(response, address);
      } catch (error) {
        this.#options.logger.error({ err: error, master: address }, 'message of a master not understood');
        stream.cancel();
        end(error);
      }
    };
    stream.on('data', (response: SessionResponse) => {
      // Hollow nodes share a thread, and may all get their pods at once.
      const { message } = response;
      const turn = message.case === 'assignments' && turnQueue.enter('assignments', message.value.changes.length);
      if (!turn) return take(response);
      stream.pause();
      void turn.then(() => {
        take(response);
        stream.resume();
      });
    });
    const node = encode(this.#options.node());
    const hello = {
      incarnation: this.incarnation,
      node,
      resumeRevision: this.#options.wanted.revision,
      projectsCertificates: true,
    };
    stream.write({ message: { case: 'hello', value: hello } });
    this.#watch(this.#welcomePatience, 'no welcome');
  }

  #receive({ message }: SessionResponse, address: string): void {
    if (message.case === 'welcome') this.#welcome(message.value, address);
    else if (message.case === 'assignments') {
      const { wanted, onChanges } = this.#options;
      const { changes, revision } = message.value;
      onChanges(wanted.apply(changes, revision), revision > 0n);
    } else if (message.case === 'ack') this.#acknowledged(message.value);
    else if (message.case === 'masters') this.#list.learn(message.value.addresses);
    else if (message.case === 'revocations') {
      const entries = message.value.entries.map(({ name, cutoffMs }) => ({ name, cutoffMs: Number(cutoffMs) }));
      this.#options.revocations?.learn(entries);
    }
  }

  #welcome(welcome: Welcome, address: string): void {
    const { logger, wanted } = this.#options;
    logger.info({ master: welcome.master || address, full: welcome.full }, 'session with a master');
    this.#answered(this.#welcomePatience);
    this.#isWelcome = true;
    this.#address = address;
    this.#failures = 0;
    this.#options.volumeLeases?.offered(welcome.grantsVolumeLeases);
    wanted.beginSession(welcome.full);
    this.#heartbeats.setInterval(Number(welcome.heartbeatIntervalMs));
    for (const { pod, status } of this.#options.podStatuses()) this.sendPodStatus(pod, status);
    const batch = this.#outbox.underWay;
    if (batch) this.#send(batch.sequence, batch.updates);
    else this.#flush();
    if (address === this.#masters.addresses[0]) this.#returnMs = RETURN_MS;
    else this.#returnLater();
  }

  /**
   * Back to this node's first choice once that has been there for a while: else the sessions of all nodes would gather at the masters that were restarted
   * first, and the next failure would hit most of them. A master that has just started does not know what changed before, and would tell everything anew.
   */
  #returnLater(): void {
    const { clock, random, logger } = this.#options;
    this.#cancelReturn?.();
    this.#cancelReturn = clock.setTimer(this.#returnMs * (1 + 2 * random()), () => {
      const [home = ''] = this.#masters.addresses;
      if (!this.#isWelcome) return;
      if (this.#heartbeats.answeredForMs(home) < RETURN_MS || this.#heartbeats.isOverloaded(home)) {
        this.#returnLater();
        return;
      }
      this.#returnMs = Math.min(2 * this.#returnMs, MAX_RETURN_MS);
      logger.debug({ master: home }, 'session returns to its first choice');
      const stream = this.#stream;
      this.#stream = undefined;
      this.#isWelcome = false;
      this.#cancelWatchdog?.();
      this.#attempt = 0;
      stream?.cancel();
      this.#connect();
    });
  }

  #acknowledged(ack: StatusAck): void {
    const batch = this.#outbox.acknowledge(ack.sequence);
    if (!batch) return;
    countCall({ host: this.#address, method: 'PATCH', code: '200', startedMs: this.#sentMs });
    this.#answered(this.#ackPatience);
    if (ack.restMs > 0n) this.#rest.disturb(Number(ack.restMs));
    for (const { index, reason, message } of ack.refusals) {
      const update = batch.updates[index];
      const what = update && { kind: KIND_NAMES[update.kind], namespace: update.namespace, name: update.name };
      // A pod that is gone already is what happens when it was deleted by force.
      const level = reason === 'NotFound' ? 'debug' : 'warn';
      this.#options.logger[level]({ ...what, reason, refusal: message }, 'report refused');
    }
    if (hasNodeStatus(batch)) {
      const { next, sent } = this.#untilKept;
      const isRefused = ack.refusals.some(({ index }) => batch.updates[index]?.kind === StatusUpdate_Kind.NODE_STATUS);
      this.#untilKept = { next: isRefused ? [...sent, ...next] : next, sent: [] };
      if (!isRefused) for (const tell of sent) tell();
    }
    this.#flush();
  }

  #watch(patience: Patience, what: string, sinceMs = this.#options.clock.monotonicMs()): void {
    this.#cancelWatchdog?.();
    const { clock, logger } = this.#options;
    const { timeoutMs } = patience;
    const stream = this.#stream;
    const inquiryMs = clock.monotonicMs() + timeoutMs / 2;
    const giveUp = () => {
      if (this.#stream !== stream) return;
      const mayWait = this.#waitsOutOverload() || this.#heartbeats.awaitsAnswerSince(inquiryMs);
      if (mayWait && clock.monotonicMs() - sinceMs < OVERLOAD_TIMEOUT_MS) {
        this.#watch(patience, what, sinceMs);
        return;
      }
      logger.warn({ timeoutMs }, `${what} from the master`);
      patience.expired();
      // A master that answers heartbeats has a good connection, and another handshake would only add to its load.
      if (!this.#heartbeats.isAnswering(this.#streamAddress)) this.#distrust?.();
      stream?.cancel();
    };
    let lastLook: NodeJS.Immediate | undefined;
    // An answer that arrived while this process stalled is read before the immediate.
    const cancelTimer = clock.setTimer(timeoutMs, () => {
      lastLook = setImmediate(giveUp);
    });
    // Whether the masters are overloaded must be known by then.
    const cancelInquiry = clock.setTimer(timeoutMs / 2, () => this.#heartbeats.endPauses());
    this.#watchedSinceMs = sinceMs;
    this.#cancelWatchdog = () => {
      cancelInquiry();
      cancelTimer();
      clearImmediate(lastLook);
    };
  }

  #answered(patience: Patience): void {
    this.#cancelWatchdog?.();
    patience.answered(this.#options.clock.monotonicMs() - this.#watchedSinceMs);
  }

  #lost(address: string, reason: unknown): void {
    const { clock, logger, random } = this.#options;
    // What an attempt in vain has taken counts as waiting.
    const spentMs = this.#isWelcome ? 0 : clock.monotonicMs() - this.#connectingSinceMs;
    this.#stream = undefined;
    this.#isWelcome = false;
    this.#cancelWatchdog?.();
    if (this.#stopped) return;
    const wait = Math.min(FIRST_RETRY_MS * 2 ** Math.min(this.#failures++, 10), MAX_RETRY_MS);
    const delayMs = Math.max(FIRST_RETRY_MS / 2, wait * (0.5 + random()) - spentMs);
    logger.info({ master: address, reason: String(reason), delayMs: Math.round(delayMs) }, 'session lost');
    this.#cancelRetry = clock.setTimer(delayMs, () => this.#connect());
  }
}

function hasNodeStatus({ updates }: Batch): boolean {
  return updates.some(({ kind }) => kind === StatusUpdate_Kind.NODE_STATUS);
}

function encode(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}
