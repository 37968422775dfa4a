/**
 * All pods of a node: a worker for each wanted pod, woken when the runtime reports something of it, and a periodic look at everything as the
 * safety net. Pods that run here and are not wanted are stopped, but only once a master has confirmed the whole set.
 */

import { mayUseDevices } from '../devices/requests.ts';
import { NO_PRESSURE, type Pressure } from '../eviction/thresholds.ts';
import { type Listing, type PodRef, type RuntimeEvent, runtimeLabels } from '../runtime/runtime.ts';
import type { WantedChange } from '../session/wanted-set.ts';
import { asFromApi, configAnnotations, isMirror, isStatic } from '../static-pods/annotations.ts';
import { relistIntervals, relists } from '../stats/agent-metrics.ts';
import { admit, type NodeCapacity } from './admission.ts';
import { judgeResize } from './allocation.ts';
import type { WorkerContext } from './context.ts';
import { hasPredecessor, mayMeetStranger } from './predecessors.ts';
import type { WantedPod } from './types.ts';
import { UserIds } from './user-ids.ts';
import { PodWorker } from './worker.ts';

const RELIST_MS = 10_000;
/** An event of something unknown is usually of a container that a worker is just making. */
const RELIST_SOON_MS = 100;
const RETRY_STRANGERS_MS = 1_000;
/** The runtime does not answer, and static pods are to start. */
const RETRY_STATICS_MS = 1_000;
const EXIT_CHECKS_MS = [50, 150, 400, 1_000];
/** Without its spec nothing is known of an orphan's grace period: Kubernetes' default. */
const ORPHAN_GRACE_S = 30;

/** What the manager itself tells a worker: it knows the other pods. */
export interface ManagerContext extends Omit<WorkerContext, 'admit' | 'judgeResize' | 'userIds'> {
  /** What the API and the runtime say of the node by now. */
  nodeNow?(): Pick<NodeCapacity, 'node' | 'hasGroupsPolicy'>;
  /** A static pod has begun, or nothing is left of one. */
  staticChanged?(pod: WantedPod): void;
}

export class PodManager {
  readonly workers = new Map<string, PodWorker>();
  readonly #context: WorkerContext & Pick<ManagerContext, 'staticChanged'>;
  /** Pods that wait for others to give something back. */
  readonly #deferred = new Set<string>();
  /** By name: new pods that have no worker yet, because a removed pod may still write to their volumes. */
  readonly #successors = new Map<string, WantedPod>();
  /** See {@link mayMeetStranger}. They are found when the agent's record of its pods is missing or outdated. */
  #strangers: Map<string, string> | undefined;
  /** Pods that have run since before this agent started. They already write to their volumes, so they do not wait. */
  #foundRunning = new Set<string>();
  #pressure: Pressure = NO_PRESSURE;
  readonly #abort = new AbortController();
  readonly #listeners = new Map<string, Set<() => void>>();
  #cancelRelist: (() => void) | undefined;
  #relistAtMs = Number.POSITIVE_INFINITY;
  #relistedMs: number | undefined;
  #isConfirmed = false;
  /** Uids of the pods of which the runtime had something when this agent first listed it: no other can have anything before its worker makes it. */
  #foundFirst: ReadonlySet<string> | undefined;
  /** By name; undefined until the node's own manifests were read. */
  #statics: ReadonlyMap<string, WantedPod> | undefined;
  /** What an earlier agent left of static pods is known. */
  #hasStaticsLeft = true;
  #cleansOrphans = false;
  #cleansAgain = false;

  constructor(context: ManagerContext) {
    const { capacity } = context.node;
    this.#context = {
      ...context,
      admit: (pod) =>
        admit(pod, this.#others(pod), {
          ...capacity,
          ...context.nodeNow?.(),
          pressure: this.#pressure,
          devices: context.devices?.usable(),
        }),
      userIds: new UserIds(context.runtime),
      judgeResize: (pod) => {
        const verdict = judgeResize(pod, this.#others(pod), capacity);
        if (verdict.verdict === 'Deferred') this.#deferred.add(pod.metadata.uid);
        else this.#deferred.delete(pod.metadata.uid);
        return verdict;
      },
    };
  }

  /** What the node is short of: it takes no pods that would make that worse. */
  setPressure(pressure: Pressure): void {
    this.#pressure = pressure;
  }

  /** All admitted pods but this one. */
  #others({ metadata: { uid } }: WantedPod): WantedPod[] {
    return [...this.workers.values()].flatMap(({ pod, admitted }) =>
      admitted && pod.metadata.uid !== uid ? admitted : [],
    );
  }

  start(): void {
    this.#context.runtime.watch((event) => this.#onEvent(event), this.#abort.signal);
    if (this.#context.runtime.kind === 'hollow') this.#strangers = new Map();
    else {
      this.#relistIn(RELIST_MS);
      void this.#findStrangers();
    }
  }

  async #findStrangers(): Promise<void> {
    const { runtime, clock } = this.#context;
    const listing = await runtime.list().catch(() => undefined);
    if (this.#abort.signal.aborted) return;
    if (!listing) return void clock.setTimer(RETRY_STRANGERS_MS, () => void this.#findStrangers());
    this.#foundRunning = runningPods(listing);
    const waiting = this.#successorUids();
    const isKnown = (uid: string) => waiting.has(uid) || this.workers.get(uid)?.removed === false;
    const found = listing.sandboxes.filter((sandbox) => !isStatic({ metadata: sandbox })).map(({ pod }) => pod);
    const unknown = found.filter(({ uid }) => this.#foundRunning.has(uid) && !isKnown(uid));
    this.#strangers = new Map(unknown.map(({ uid, namespace }) => [uid, namespace]));
    this.#startSuccessors();
  }

  #successorUids(): Set<string> {
    return new Set(this.#successors.values().map(({ metadata }) => metadata.uid));
  }

  /** Leaves every pod as it is. */
  async stop(): Promise<void> {
    this.#abort.abort();
    this.#cancelRelist?.();
    const workers = [...this.workers.values()];
    for (const worker of workers) worker.abandon();
    await Promise.all(workers.map(({ done }) => done));
  }

  /** `confirmed`: a master has said that the wanted set is whole, so what is not in it may go. */
  apply(changes: readonly WantedChange[], confirmed: boolean): void {
    const isObject = ({ resource }: WantedChange) => resource !== 'pods' && resource !== 'nodes';
    const namespaces = new Set(changes.filter(isObject).map(({ namespace }) => namespace));
    for (const worker of this.workers.values()) {
      if (namespaces.has(worker.pod.metadata.namespace)) worker.objectsChanged();
    }
    // After them: a new pod finds the objects as they are.
    for (const change of changes) if (change.resource === 'pods') this.#applyPod(change);
    this.#startSuccessors();
    if (confirmed && !this.#isConfirmed) {
      this.#isConfirmed = true;
      void this.#removeOrphans();
    }
  }

  /**
   * All pods that the node has to run by itself. One that is not among them any more is stopped; one that takes the place of another waits until nothing
   * is left of that, also of one that an earlier agent has started.
   */
  applyStatic(pods: readonly WantedPod[]): void {
    const isFirst = this.#statics === undefined;
    this.#statics = new Map(pods.map((pod) => [nameOf(pod), pod]));
    for (const worker of this.#staticWorkers()) {
      const wanted = this.#statics.get(nameOf(worker.pod));
      if (worker.pod.metadata.uid !== wanted?.metadata.uid) worker.remove();
      else if (!worker.removed) worker.update(wanted);
    }
    if (isFirst) void this.#removeOrphans();
    else this.#startStatics();
  }

  /** Static pods that run or are being stopped. */
  staticPods(): PodWorker[] {
    return [...this.#staticWorkers()];
  }

  *#staticWorkers(): Generator<PodWorker> {
    for (const worker of this.workers.values()) if (isStatic(worker.pod)) yield worker;
  }

  #startStatics(): void {
    if (this.#hasStaticsLeft || this.#abort.signal.aborted) return;
    const there = new Set([...this.#staticWorkers()].map(({ pod }) => nameOf(pod)));
    for (const [name, pod] of this.#statics ?? []) {
      if (there.has(name)) continue;
      this.#add(pod);
      this.#context.staticChanged?.(pod);
    }
  }

  wake(podUid: string): void {
    this.workers.get(podUid)?.wake();
  }

  /** The node may use the pod's volumes again, or must not any more. */
  leaseChanged(podUid: string): void {
    const worker = this.workers.get(podUid);
    if (this.#context.volumeLeases?.mustLetGo(podUid)) worker?.wake();
    else worker?.objectsChanged();
  }

  /** A device plugin or driver has come or gone, or something about its devices has changed. */
  devicesChanged(): void {
    for (const [uid, worker] of this.workers)
      if (this.#context.devices?.holds(uid) || mayUseDevices(worker.pod)) worker.devicesChanged();
  }

  /** Tells those who follow a pod (`logs -f`) that it may have changed. */
  changed(podUid: string): void {
    for (const listener of this.#listeners.get(podUid) ?? []) listener();
    // It may have given something back.
    for (const uid of this.#deferred) if (uid !== podUid) this.wake(uid);
  }

  subscribe(podUid: string, onChange: () => void): () => void {
    const listeners = this.#listeners.get(podUid) ?? new Set();
    this.#listeners.set(podUid, listeners.add(onChange));
    return () => {
      listeners.delete(onChange);
      if (listeners.size === 0) this.#listeners.delete(podUid);
    };
  }

  #applyPod({ namespace, name, object }: WantedChange): void {
    // A mirror is no pod of its own.
    const pod = object && !isMirror(object) ? asFromApi(object as unknown as WantedPod) : undefined;
    const uid = pod?.metadata.uid;
    this.#successors.delete(`${namespace}/${name}`);
    for (const worker of this.workers.values()) {
      if (isStatic(worker.pod)) continue;
      const { metadata } = worker.pod;
      if (metadata.namespace === namespace && metadata.name === name && metadata.uid !== uid) worker.remove();
    }
    if (!pod || uid === undefined) return;
    this.#strangers?.delete(uid);
    const worker = this.workers.get(uid);
    if (worker) worker.update(pod);
    else this.#successors.set(`${namespace}/${name}`, pod);
  }

  #startSuccessors(): void {
    if (this.#successors.size === 0 || this.#abort.signal.aborted) return;
    const removed = [...this.workers.values()].filter((worker) => worker.removed).map(({ pod }) => pod);
    for (const [name, pod] of this.#successors) {
      const isRunning = this.#foundRunning.has(pod.metadata.uid);
      if (!isRunning && (hasPredecessor(pod, removed) || mayMeetStranger(pod, this.#strangers))) continue;
      this.#successors.delete(name);
      this.#add(pod);
    }
  }

  #add(pod: WantedPod): PodWorker {
    const { uid } = pod.metadata;
    const worker = new PodWorker(pod, this.#context, this.#foundFirst?.has(uid) === false);
    this.workers.set(uid, worker);
    void worker.done.then(() => {
      // The pod is still there, and stays known while the host shuts down.
      if (this.#abort.signal.aborted) return;
      if (this.workers.get(uid) === worker) this.workers.delete(uid);
      this.#deferred.delete(uid);
      this.#strangers?.delete(uid);
      this.#foundRunning.delete(uid);
      this.changed(uid);
      this.#startSuccessors();
      if (!isStatic(worker.pod)) return;
      this.#startStatics();
      this.#context.staticChanged?.(worker.pod);
    });
    return worker;
  }

  #onEvent(event: RuntimeEvent): void {
    if (event.kind === 'resync') {
      this.#relistIn(RELIST_SOON_MS);
      return;
    }
    const worker = this.#workerOf(event.id);
    if (!worker) {
      this.#relistIn(RELIST_SOON_MS);
      return;
    }
    worker.wake();
    if (event.kind === 'exited') this.#checkExit(worker, event.id, EXIT_CHECKS_MS);
  }

  #workerOf(id: string): PodWorker | undefined {
    for (const worker of this.workers.values()) {
      const { sandboxes, containers } = worker.seen;
      if (sandboxes.some((sandbox) => sandbox.id === id) || containers.some((container) => container.id === id))
        return worker;
    }
    return undefined;
  }

  /** containerd's CRI service learns of an exit by the same event as we do, and under load it is later: looks again until it shows. */
  #checkExit(worker: PodWorker, id: string, [delayMs, ...later]: readonly number[]): void {
    if (delayMs === undefined) return;
    this.#context.clock.setTimer(delayMs, () => {
      const { sandboxes, containers } = worker.seen;
      const isShown =
        !sandboxes.some((sandbox) => sandbox.id === id && sandbox.ready) &&
        !containers.some((container) => container.id === id && container.state === 'running');
      if (isShown || this.#abort.signal.aborted) return;
      worker.wake();
      this.#checkExit(worker, id, later);
    });
  }

  #relistIn(delayMs: number): void {
    const { clock } = this.#context;
    const atMs = clock.monotonicMs() + delayMs;
    if (this.#abort.signal.aborted || atMs >= this.#relistAtMs) return;
    this.#cancelRelist?.();
    this.#relistAtMs = atMs;
    this.#cancelRelist = clock.setTimer(delayMs, () => void this.#relist());
  }

  /** Wakes the workers whose last look differs from what there is now. */
  async #relist(): Promise<void> {
    this.#relistAtMs = Number.POSITIVE_INFINITY;
    const startedMs = performance.now();
    if (this.#relistedMs !== undefined) relistIntervals.observe((startedMs - this.#relistedMs) / 1000);
    this.#relistedMs = startedMs;
    try {
      const listing = await this.#context.runtime.list();
      relists.observe((performance.now() - startedMs) / 1000);
      const now = new Map<string, string[]>();
      const note = (uid: string, text: string) => now.set(uid, [...(now.get(uid) ?? []), text]);
      for (const { pod, id, ready } of listing.sandboxes) note(pod.uid, `${id} ${ready}`);
      for (const { podUid, id, state } of listing.containers) note(podUid, `${id} ${state}`);
      this.#foundFirst ??= new Set(now.keys());
      const running = runningPods(listing);
      this.#foundRunning = this.#foundRunning.intersection(running);
      for (const uid of this.#strangers?.keys() ?? []) if (!running.has(uid)) this.#strangers?.delete(uid);
      this.#startSuccessors();
      if (this.#isConfirmed && [...now.keys()].some((uid) => !this.workers.has(uid))) void this.#removeOrphans();
      for (const [uid, worker] of this.workers) {
        const { sandboxes, containers } = worker.seen;
        const seen = [...sandboxes.map((s) => `${s.id} ${s.ready}`), ...containers.map((c) => `${c.id} ${c.state}`)];
        if (seen.sort().join() !== (now.get(uid) ?? []).sort().join()) worker.wake();
      }
    } catch (error) {
      this.#context.logger.warn({ err: error }, 'runtime not listed');
    }
    // The hollow runtime loses no events.
    if (this.#context.runtime.kind !== 'hollow') this.#relistIn(RELIST_MS);
  }

  /**
   * Pods of which the runtime or the disk still has something, though no master wants them here; before a master has said what it wants only static ones,
   * of which the node itself decides.
   */
  async #removeOrphans(): Promise<void> {
    this.#cleansAgain = this.#cleansOrphans;
    if (this.#cleansOrphans || this.#abort.signal.aborted) return;
    this.#cleansOrphans = true;
    const { runtime, storage, cgroups, volumeLeases, devices, logger, clock } = this.#context;
    try {
      const listing = await runtime.list();
      this.#foundFirst ??= new Set([
        ...listing.sandboxes.map(({ pod }) => pod.uid),
        ...listing.containers.map(({ podUid }) => podUid),
      ]);
      const statics = new Set(
        listing.sandboxes.filter((sandbox) => isStatic({ metadata: sandbox })).map(({ pod }) => pod.uid),
      );
      this.#removeStatics(listing.sandboxes.filter(({ pod }) => statics.has(pod.uid)).map(({ pod }) => pod));
      if (!this.#isConfirmed) return;
      const orphans = new Map(listing.sandboxes.map(({ pod }) => [pod.uid, pod]));
      for (const pod of await storage.list())
        if (!orphans.has(pod.uid) || pod.name === '') orphans.set(pod.uid, orphans.get(pod.uid) ?? pod);
      for (const uid of [
        ...((await cgroups?.list()) ?? []),
        ...(volumeLeases?.pods ?? []),
        ...(devices?.holders() ?? []),
      ])
        if (!orphans.has(uid)) orphans.set(uid, { uid, namespace: '', name: '' });
      const waiting = this.#successorUids();
      for (const { uid, namespace, name } of orphans.values()) {
        if (this.workers.has(uid) || waiting.has(uid) || statics.has(uid)) continue;
        logger.info({ pod: `${namespace}/${name}`, uid }, 'pod is not wanted here: removing what is left of it');
        this.#removeOrphan({ uid, namespace, name });
      }
    } catch (error) {
      logger.warn({ err: error }, 'leftovers not removed, will be tried again');
      // Static pods wait for it.
      const delayMs = this.#statics && this.#hasStaticsLeft ? RETRY_STATICS_MS : RELIST_MS;
      clock.setTimer(delayMs, () => void this.#removeOrphans());
    } finally {
      this.#cleansOrphans = false;
      if (this.#cleansAgain) void this.#removeOrphans();
    }
  }

  #removeOrphan({ uid, namespace, name }: PodRef, annotations: Record<string, string> = {}): void {
    const labels = { [runtimeLabels.podUid]: uid };
    const spec = { containers: [], terminationGracePeriodSeconds: ORPHAN_GRACE_S };
    this.#add({ metadata: { uid, namespace, name, labels, annotations }, spec }).remove();
  }

  /** `found`: static pods of which there are sandboxes. Those of no manifest go; then those that wait for their names can start. */
  #removeStatics(found: readonly PodRef[]): void {
    if (!this.#statics) return;
    const wanted = new Set([...this.#statics.values()].map(({ metadata }) => metadata.uid));
    for (const pod of found) {
      if (wanted.has(pod.uid) || this.workers.has(pod.uid)) continue;
      this.#context.logger.info({ pod: `${pod.namespace}/${pod.name}` }, 'static pod has no manifest: removing it');
      this.#removeOrphan(pod, { [configAnnotations.source]: 'file' });
    }
    this.#hasStaticsLeft = false;
    this.#startStatics();
  }
}

function runningPods({ containers }: Listing): Set<string> {
  return new Set(containers.filter(({ state }) => state === 'running').map(({ podUid }) => podUid));
}

function nameOf({ metadata }: WantedPod): string {
  return `${metadata.namespace}/${metadata.name}`;
}
