/**
 * Creates and deletes pods, and checks three invariants: a pod keeps one container, without a restart, until it is
 * deleted; a pod that exits is reported with its exit code; and a deleted pod disappears. The checks use only what an
 * API client sees, and must hold through any number of master failures.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { ApiError } from '../../src/api/status.ts';
import { resources } from '../../src/api/types.ts';
import type { HttpClient } from '../../src/client/http-client.ts';

/**
 * The longest time that a pod may stay in one stage, including any leader elections. It does not apply to a running pod
 * of kind `runs`.
 */
const stageLimitMs = 60_000;
const retryMs = 200;
const exitCode = 7;

type Kind = 'runs' | 'ends';
type Stage = 'created' | 'running' | 'ended' | 'deleted';

interface Followed {
  readonly kind: Kind;
  readonly uid: string;
  stage: Stage;
  sinceMs: number;
  container?: string;
}

export interface Verdict {
  readonly created: number;
  readonly gone: number;
  readonly problems: readonly string[];
  /** Milliseconds from creation to Running. */
  readonly startsMs: readonly number[];
}

export class PodChurn {
  readonly #client: HttpClient;
  readonly #pods = new Map<string, Followed>();
  /**
   * The latest state of pods that are not tracked, usually because their watch events arrived before the response to
   * their create request.
   */
  readonly #early = new Map<string, Pod>();
  readonly #problems: string[] = [];
  readonly #startsMs: number[] = [];
  readonly #life: () => number;
  readonly #tasks = new Set<Promise<void>>();
  #created = 0;
  #gone = 0;

  /** `lifeMs` returns how long a pod of kind `runs` stays Running before it is deleted. */
  constructor(client: HttpClient, lifeMs: () => number) {
    this.#client = client;
    this.#life = lifeMs;
  }

  get alive(): number {
    return this.#pods.size;
  }

  /** Starts creating the pod. A failed request is retried for up to `stageLimitMs`. */
  create(pod: Pod, kind: Kind = 'runs'): void {
    this.#track(this.#create(pod, kind));
  }

  async #create(pod: Pod, kind: Kind): Promise<void> {
    const name = pod.metadata!.name!;
    const startedMs = performance.now();
    const made = await this.#repeat(`creation of ${name}`, async () => {
      try {
        return await this.#client.create(resources.pods, pod);
      } catch (error) {
        if (!(error instanceof ApiError && error.reason === 'AlreadyExists')) throw error;
        // An earlier attempt created the pod, but its response was lost.
        return this.#client.get<Pod>(resources.pods, { namespace: 'default', name });
      }
    });
    if (!made) return;
    this.#created++;
    const known = this.#pods.get(name);
    if (!known) this.#pods.set(name, { kind, uid: made.metadata!.uid!, stage: 'created', sinceMs: startedMs });
    const early = this.#early.get(name);
    this.#early.delete(name);
    if (early) this.seen(early);
  }

  /** Must be called with every pod state that the watch delivers. */
  seen(pod: Pod): void {
    const name = pod.metadata!.name!;
    const followed = this.#pods.get(name);
    if (!followed) {
      this.#early.set(name, pod);
      return;
    }
    const [status] = pod.status?.containerStatuses ?? [];
    if (pod.metadata!.uid !== followed.uid) this.#problem(`${name} has a different UID than the pod that was created`);
    if (status?.restartCount) this.#problem(`${name} was restarted ${status.restartCount} times`);
    if (status?.containerID) {
      followed.container ??= status.containerID;
      if (followed.container !== status.containerID) this.#problem(`the container of ${name} was replaced`);
    }
    if (followed.stage === 'created' && pod.status?.phase === 'Running') {
      this.#startsMs.push(performance.now() - followed.sinceMs);
      this.#enter(followed, 'running');
      if (followed.kind === 'runs') this.#track(sleep(this.#life()).then(() => this.#delete(name, followed)));
    }
    if (pod.status?.phase !== 'Failed' && pod.status?.phase !== 'Succeeded') return;
    if (followed.stage === 'deleted' || followed.stage === 'ended') return;
    const code = status?.state?.terminated?.exitCode;
    if (followed.kind === 'runs')
      this.#problem(
        `${name} terminated although it should run until it is deleted: ${pod.status.reason ?? pod.status.phase} ${pod.status.message ?? ''}`,
      );
    else if (code !== exitCode) this.#problem(`${name} is reported with exit code ${code}, not ${exitCode}`);
    this.#enter(followed, 'ended');
    this.#track(this.#delete(name, followed));
  }

  removed(pod: Pod): void {
    const name = pod.metadata!.name!;
    const followed = this.#pods.get(name);
    this.#early.delete(name);
    if (!followed) return;
    if (followed.stage !== 'deleted')
      this.#problem(`${name} disappeared in stage "${followed.stage}", although the benchmark had not deleted it`);
    this.#pods.delete(name);
    this.#gone++;
  }

  /**
   * Reports pods that have stayed in one stage for too long, and stops tracking them. A lost status update or a stale
   * watch can cause this.
   */
  checkStages(): void {
    const nowMs = performance.now();
    for (const [name, { stage, sinceMs, kind }] of this.#pods) {
      if (nowMs - sinceMs < stageLimitMs || (stage === 'running' && kind === 'runs')) continue;
      this.#problem(`${name} has been stuck in stage "${stage}" for ${Math.round((nowMs - sinceMs) / 1_000)} s`);
      this.#pods.delete(name);
      this.#track(this.#tell(name));
    }
  }

  /** Prints the pod's current state from the API, to distinguish a stuck pod from a stale watch. */
  async #tell(name: string): Promise<void> {
    const now = await this.#client.get<Pod>(resources.pods, { namespace: 'default', name }).catch(String);
    const told = typeof now === 'string' ? now : JSON.stringify({ ...now, spec: { nodeName: now.spec?.nodeName } });
    console.log(`${new Date().toISOString()} current state of ${name} in the API: ${told}`);
  }

  /** Waits until every pod is gone or has been reported as stuck. */
  async end(): Promise<Verdict> {
    while (this.#tasks.size > 0 || this.#pods.size > 0) {
      await sleep(retryMs);
      this.checkStages();
    }
    return { created: this.#created, gone: this.#gone, problems: this.#problems, startsMs: this.#startsMs };
  }

  async #delete(name: string, followed: Followed): Promise<void> {
    this.#enter(followed, 'deleted');
    await this.#repeat(`deletion of ${name}`, async () => {
      try {
        const preconditions = { uid: followed.uid };
        await this.#client.delete(resources.pods, { namespace: 'default', name }, { preconditions });
      } catch (error) {
        if (!(error instanceof ApiError && error.reason === 'NotFound')) throw error;
      }
    });
  }

  /** Retries a call for up to `stageLimitMs`, because calls may fail while masters are killed. */
  async #repeat<T>(what: string, call: () => Promise<T>): Promise<T | undefined> {
    const deadlineMs = performance.now() + stageLimitMs;
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (performance.now() > deadlineMs) {
          this.#problem(`${what} still failed after ${stageLimitMs} ms of retries: ${String(error)}`);
          return undefined;
        }
        await sleep(retryMs);
      }
    }
  }

  #enter(followed: Followed, stage: Stage): void {
    followed.stage = stage;
    followed.sinceMs = performance.now();
  }

  #problem(what: string): void {
    if (this.#problems.includes(what)) return;
    this.#problems.push(what);
    console.log(`PROBLEM: ${what}`);
  }

  #track(task: Promise<void>): void {
    this.#tasks.add(task);
    void task.finally(() => this.#tasks.delete(task));
  }
}

/** Returns a pod that either runs until it is deleted or exits after a second, depending on `kind`. */
export function churningPod(name: string, kind: Kind, spec: Partial<Pod['spec']>): Pod {
  const script = kind === 'ends' ? `sleep 1; exit ${exitCode}` : 'exec sleep infinity';
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default' },
    spec: {
      // Not 0, because the API server would then remove the pod and free its resources before the node has stopped it.
      terminationGracePeriodSeconds: 1,
      restartPolicy: kind === 'ends' ? 'Never' : 'Always',
      containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['sh', '-c', script] }],
      ...spec,
    },
  };
}
