/**
 * The node's session with the masters: one stream to one master at a time, with failover when it breaks. Assignments
 * come in and reports go out. Each new session begins with the status of every pod, because the masters may have
 * overwritten them meanwhile. A report that was sent is kept until it is acknowledged or the agent stops. Assignments
 * resume from the last applied revision, and stay unchanged without a master.
 */
import { randomUUID } from 'node:crypto';
import * as grpc from '@grpc/grpc-js';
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
import { backoffMs, nextBackoffMs } from '../../lib/async/backoff.ts';
import { Debounce } from '../../lib/async/debounce.ts';
import { turnQueue } from '../../lib/async/turn-queue.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { countCall } from '../../lib/metrics/client-metrics.ts';
import { isClientRefusal } from '../../lib/tls/handshake-notes.ts';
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
 * Events other than warnings are sent together once the node has had nothing to report for this long, so that event
 * writes do not slow down pod starts. Statuses are sent at once, except those of starting pods ({@link isStarting}) and
 * those marked as delayable. Updates that arrive while a batch is in flight form the next batch.
 */
const REST_DELAY_MS = 500;
/** The maximum time for which delayable updates are held back, even while busy masters request a longer pause. */
const MAX_REST_DELAY_MS = 15_000;
const WELCOME_TIMEOUT_MS = 5_000;
/** The initial time that the session waits for an acknowledgement before it reconnects, usually to another master. */
const ACK_TIMEOUT_MS = 10_000;
/**
 * The total wait for a Welcome or an acknowledgement after which the timeout is no longer extended for an overloaded
 * master.
 */
const OVERLOAD_TIMEOUT_MS = 120_000;
/**
 * The share of an overloaded master's sessions that leave it per timeout. If all left at once, they would overload the
 * next master.
 */
const SHED_SHARE = 0.1;
const ASK_TIMEOUT_MS = 5_000;
/**
 * The timeout of an image query. It is short, because a pull waits for the response and can use the registry instead.
 */
const FIND_TIMEOUT_MS = 1_000;
const FIRST_RETRY_MS = 50;
const MAX_RETRY_MS = 2_000;
/**
 * After a failover, the session returns to its preferred master after one to three times this delay. The delay doubles
 * with each failed attempt.
 */
const RETURN_MS = 5_000;
const MAX_RETURN_MS = 600_000;
/**
 * When the statuses of an unacknowledged batch are reported again after a failover. TCP delivers it to the former
 * master if the link returns within about two minutes, and that master then overwrites the newer statuses.
 */
const REPEAT_AFTER_MS: readonly number[] = [30_000, 180_000];

export interface SessionOptions {
  readonly nodeName: string;
  readonly masters: readonly string[] | MasterList;
  readonly credentials: grpc.ChannelCredentials;
  readonly wanted: WantedSet;
  /** Receives the revoked identities that masters send. If absent, they are ignored. */
  readonly revocations?: RevocationList | undefined;
  /** Absent if the node never has volumes that need a lease. */
  readonly volumeLeases?: LeaseHolder | undefined;
  /** Returns the image names that registries have resolved for this node. */
  readonly registryAnswers?: () => readonly RegistryAnswer[];
  /** Overrides {@link REST_DELAY_MS}. */
  readonly restDelayMs?: number | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns a number from 0 to 1. */
  readonly random: () => number;
  /** Returns the Node object to send in each Hello. */
  readonly node: () => Node;
  /** Returns the last reported status of each pod that has one. */
  readonly podStatuses: () => Iterable<{ readonly pod: PodRef; readonly status: PodStatus }>;
  /**
   * Called after the wanted set has applied a message. `complete` means that this message had a revision, with which
   * the master confirms the set as complete.
   */
  readonly onChanges: (changes: readonly WantedChange[], complete: boolean) => void;
  /** Called each time that a master ends a session because it does not accept this node, as after a revocation. */
  readonly onRefused?: (reason: string) => void;
  /** Called each time that a session cannot connect because the master refuses this node's certificate in TLS. */
  readonly onCertificateRefused?: (reason: string) => void;
  /** Called each time that a session begins on a connection for which a master has accepted this node's certificate. */
  readonly onCertificateAccepted?: () => void;
}

const KIND_NAMES: Readonly<Record<number, string>> = Object.fromEntries(
  Object.entries(StatusUpdate_Kind).map(([name, value]) => [value, name]),
);

export interface PodRef {
  readonly metadata: { readonly namespace: string; readonly name: string; readonly uid: string };
}

type SessionStream = ReturnType<typeof openStream>;

/**
 * Whether the pod is still starting normally, so that its status can be delayed. False for a pod with a volume lease,
 * because the lease takes effect only once the masters know of it.
 */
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
  /**
   * The Kubernetes API with this node's permissions. If no master responds, a call throws the error from the last
   * master tried.
   */
  readonly api: NodeApi = createNodeApi((ask) => this.#callAnyMaster(ask));
  readonly #options: SessionOptions;
  readonly #list: MasterList;
  readonly #masters: Masters;
  /** The master that sent the most recent Welcome. */
  #address = '';
  /** The master of the open stream, which may not have sent its Welcome yet. */
  #streamAddress = '';
  readonly #welcomePatience = new Patience(WELCOME_TIMEOUT_MS);
  readonly #ackPatience = new Patience(ACK_TIMEOUT_MS);
  #watchedSinceMs = 0;
  readonly #heartbeats: Heartbeats;
  readonly #outbox = new Outbox();
  /**
   * The callbacks that wait for a master to store the node's status: `next` for the queued status, `sent` for the one
   * in flight.
   */
  #nodeStatusWaiters: { next: (() => void)[]; sent: (() => void)[] } = { next: [], sent: [] };
  #stream: SessionStream | undefined;
  /** Discards the stream's connection, so that the next stream gets a new one. */
  #distrust: (() => void) | undefined;
  #connectingSinceMs = 0;
  /** When the batch in flight was sent. */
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
  #nodeStatus: NodeStatus | undefined;
  readonly #cancelRepeats = new Set<() => void>();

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
      // Leaves a silent master only if another master responds. Otherwise all may be busy, and waiting costs them less
      // than a new session.
      silent: (address) => this.#shouldAvoid(address) && leave(address),
      replaced: leave,
    });
    this.#connect();
  }

  /** Ends the session, and drops unacknowledged reports. The next agent process reports its state again. */
  stop(): void {
    this.#stopped = true;
    this.#cancelRetry?.();
    clearImmediate(this.#flushing);
    this.#rest.cancel();
    this.#cancelWatchdog?.();
    this.#cancelReturn?.();
    for (const cancel of this.#cancelRepeats) cancel();
    this.#heartbeats.stop();
    this.#stream?.cancel();
    this.#stream = undefined;
    this.#masters.close();
  }

  /** Reports the neighbors that this node cannot reach. The masters decide what to do about them. */
  setUnreachable(nodes: readonly string[]): void {
    this.#heartbeats.setUnreachable(nodes);
  }

  /** Reports the image blobs that this node can share, as hexadecimal digests. */
  setContent(digests: readonly string[]): void {
    this.#heartbeats.setContent(digests);
  }

  /**
   * Returns the node from which to fetch a blob (`sha256:…`), excluding those in `failed`. Undefined if the queried
   * master knows no such node or no master responds. All nodes query the same master for a given blob, as long as it is
   * available.
   */
  async findContent(digest: string, failed: readonly string[]): Promise<ContentSource | undefined> {
    const request = { digest: Buffer.from(digest.slice('sha256:'.length), 'hex'), failed: [...failed] };
    const answer = await this.#queryImageState(digest, (client, options) =>
      client.unary(DispatcherService.method.findContent, request, options),
    );
    return answer?.sources[0];
  }

  /**
   * Returns a master's record of the last resolution of a full image name by any node. Undefined if no responding
   * master has one.
   */
  async findImage(name: string): Promise<RegistryAnswer | undefined> {
    const known = await this.#queryImageState(name, async (client, options) => {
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

  /** Queries the responsive masters in an order that is the same for all nodes, and returns the first result. */
  async #queryImageState<T>(
    what: string,
    ask: (client: DispatcherClient, options: { readonly deadline: number }) => Promise<T | undefined>,
  ): Promise<T | undefined> {
    for (const address of masterOrder(this.#masters.addresses, what)) {
      if (this.#heartbeats.answeredForMs(address) === 0) continue;
      try {
        const answer = await ask(await this.#masters.connect(address), { deadline: Date.now() + FIND_TIMEOUT_MS });
        if (answer !== undefined) return answer;
      } catch (error) {
        this.#options.logger.debug({ err: error, master: address }, 'image query to the master failed');
      }
    }
    return undefined;
  }

  /** Requests the volume lease immediately. */
  askForLease(): void {
    this.#heartbeats.beatNow();
  }

  /** True while a master has welcomed this session. */
  get connected(): boolean {
    return this.#isWelcome;
  }

  /**
   * Requests a service account token from any master.
   * @throws ApiError if a master refuses, or else the error from the last master tried
   */
  async issueToken(ask: TokenAsk): Promise<Token> {
    const request = { ...ask, expirationSeconds: BigInt(ask.expirationSeconds) };
    const { token, expiresAtMs } = await this.#callAnyMaster((client, options) =>
      client.unary(DispatcherService.method.issueToken, request, options),
    );
    return { token, expiresAtMs: Number(expiresAtMs) };
  }

  /** Tries the masters in this node's order, silent ones last, until one succeeds or definitively refuses. */
  async #callAnyMaster<T>(
    ask: (client: DispatcherClient, options: { readonly deadline: number }) => Promise<T>,
  ): Promise<T> {
    let failure: unknown = new Error('the agent has no master address');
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

  /**
   * Queues a pod's status. The status of a starting pod is delayed, and skipped if a newer one replaces it, because
   * most pods are running before a client could read it.
   */
  sendPodStatus(pod: PodRef, status: PodStatus, canWait = false): void {
    const update = { kind: StatusUpdate_Kind.POD_STATUS, ...pod.metadata, object: encode(status) };
    this.#report(update, canWait || isStarting(status));
  }

  /** Reports that a deleted pod has been removed from this node, or that a mirror pod should be deleted. */
  sendPodGone(pod: PodRef): void {
    this.#report({ kind: StatusUpdate_Kind.POD_GONE, ...pod.metadata });
  }

  /** Requests the creation of a static pod's mirror pod. */
  sendMirrorPod(mirror: PodRef): void {
    this.#report({ kind: StatusUpdate_Kind.MIRROR_POD, ...mirror.metadata, object: encode(mirror) });
  }

  /** `onKept` is called when a master has stored this status or a later one. */
  sendNodeStatus(status: NodeStatus, onKept?: () => void): void {
    if (onKept) this.#nodeStatusWaiters.next.push(onKept);
    this.#nodeStatus = status;
    this.#report({ kind: StatusUpdate_Kind.NODE_STATUS, name: this.#options.nodeName, object: encode(status) });
  }

  /**
   * Queues an event. A warning is sent at once, with all earlier delayed updates, because a user may be looking for the
   * cause.
   */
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
      // Sends this update in one batch with the other updates of this event loop turn.
      this.#flushing ??= setImmediate(() => {
        this.#flushing = undefined;
        this.#flush();
      });
    }
  }

  #flush(): void {
    // If no delayed update is left, because newer updates replaced them, the next delayed update must wait for its own
    // delay.
    this.#isRestDue &&= this.#outbox.hasLater;
    if (!this.#isWelcome || !this.#stream) return;
    const batch = this.#outbox.next(this.#isRestDue);
    if (!batch) return;
    if (hasNodeStatus(batch)) this.#nodeStatusWaiters = { next: [], sent: this.#nodeStatusWaiters.next };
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

  /**
   * Whether to stay with an overloaded master. Moving adds work for the masters, and helps only if another has
   * capacity.
   */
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
    this.#options.onCertificateAccepted?.();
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
        this.#options.logger.error({ err: error, master: address }, 'cannot process a message from the master');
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
    logger.info({ master: welcome.master || address, full: welcome.full }, 'session established with a master');
    this.#answered(this.#welcomePatience);
    this.#isWelcome = true;
    this.#address = address;
    this.#failures = 0;
    this.#options.volumeLeases?.offered(welcome.grantsVolumeLeases);
    wanted.beginSession(welcome.full);
    this.#heartbeats.setInterval(Number(welcome.heartbeatIntervalMs));
    for (const { pod, status } of this.#options.podStatuses()) this.sendPodStatus(pod, status);
    const batch = this.#outbox.underWay;
    if (batch) {
      this.#send(batch.sequence, batch.updates);
      this.#repeatLater(batch);
    } else this.#flush();
    if (address === this.#masters.addresses[0]) this.#returnMs = RETURN_MS;
    else this.#returnLater();
  }

  /** A master does not write a status that is unchanged, so a needless repeat costs little. */
  #repeatLater(batch: Batch): void {
    const hasNode = hasNodeStatus(batch);
    const uids = new Set(
      batch.updates.filter(({ kind }) => kind === StatusUpdate_Kind.POD_STATUS).map(({ uid }) => uid),
    );
    if (uids.size === 0 && !hasNode) return;
    for (const delayMs of REPEAT_AFTER_MS) {
      const cancel = this.#options.clock.setTimer(delayMs, () => {
        this.#cancelRepeats.delete(cancel);
        if (hasNode && this.#nodeStatus) this.sendNodeStatus(this.#nodeStatus);
        for (const { pod, status } of this.#options.podStatuses())
          if (uids.has(pod.metadata.uid)) this.sendPodStatus(pod, status);
      });
      this.#cancelRepeats.add(cancel);
    }
  }

  /**
   * Schedules the return to this node's preferred master, once that master has been up for a while. Without the return,
   * all sessions would gather at the masters that restarted first, and the next failure would hit most nodes. The wait
   * is needed because a master that has just started lacks the recent history, and would resend everything.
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
      this.#returnMs = nextBackoffMs(this.#returnMs, MAX_RETURN_MS);
      logger.debug({ master: home }, 'reconnecting to the preferred master');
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
      // NotFound is expected when a pod was force-deleted.
      const level = reason === 'NotFound' ? 'debug' : 'warn';
      this.#options.logger[level]({ ...what, reason, refusal: message }, 'report refused');
    }
    if (hasNodeStatus(batch)) {
      const { next, sent } = this.#nodeStatusWaiters;
      const isRefused = ack.refusals.some(({ index }) => batch.updates[index]?.kind === StatusUpdate_Kind.NODE_STATUS);
      this.#nodeStatusWaiters = { next: isRefused ? [...sent, ...next] : next, sent: [] };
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
      logger.warn({ timeoutMs }, `the session timed out: ${what} from the master`);
      patience.expired();
      // Discards the connection only if the master does not respond to heartbeats either. Otherwise the connection
      // works, and another handshake would only add to the master's load.
      if (!this.#heartbeats.isAnswering(this.#streamAddress)) this.#distrust?.();
      stream?.cancel();
    };
    let lastLook: NodeJS.Immediate | undefined;
    // Deferring to an immediate lets a response that arrived during a stall of this process be read first.
    const cancelTimer = clock.setTimer(timeoutMs, () => {
      lastLook = setImmediate(giveUp);
    });
    // Refreshes the masters' overload state before the timeout expires.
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
    // The time spent on a failed attempt counts toward the back-off.
    const spentMs = this.#isWelcome ? 0 : clock.monotonicMs() - this.#connectingSinceMs;
    this.#stream = undefined;
    this.#isWelcome = false;
    this.#cancelWatchdog?.();
    if (this.#stopped) return;
    if (isRefusal(reason)) this.#options.onRefused?.(String(reason));
    else if (isClientRefusal(String(reason))) this.#options.onCertificateRefused?.(String(reason));
    const wait = backoffMs(this.#failures++, FIRST_RETRY_MS, MAX_RETRY_MS);
    const delayMs = Math.max(FIRST_RETRY_MS / 2, wait * (0.5 + random()) - spentMs);
    logger.info({ master: address, reason: String(reason), delayMs: Math.round(delayMs) }, 'session lost');
    this.#cancelRetry = clock.setTimer(delayMs, () => this.#connect());
  }
}

function isRefusal(reason: unknown): boolean {
  const code = (reason as Partial<grpc.ServiceError> | undefined)?.code;
  return code === grpc.status.UNAUTHENTICATED || code === grpc.status.PERMISSION_DENIED;
}

function hasNodeStatus({ updates }: Batch): boolean {
  return updates.some(({ kind }) => kind === StatusUpdate_Kind.NODE_STATUS);
}

function encode(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}
