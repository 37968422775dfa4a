/** The simulated users of the cluster. They act concurrently at random times, and mostly do not retry. */
import type { Node } from '../../../src/api/generated/types/core-v1.ts';
import { ApiError, isReason } from '../../../src/api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../../../src/api/types.ts';
import type { ApiClient, DeleteOptions, ObjectKey } from '../../../src/client/types.ts';
import type { Machine } from '../node/machine.ts';
import { describe, uidOf } from '../objects.ts';
import { request } from '../runtime/connection.ts';
import { Host, sleep } from '../runtime/host.ts';
import { actions } from './actions.ts';
import { type Manifest, manifestsOf, namespaces, storageClass, widgetDefinition } from './manifests.ts';

const requestTimeoutMs = 10_000;
/** The time that a delayed request gets to take effect after the last fault has ended. */
const lateRequestMs = 10_000;
const outOfService = 'node.kubernetes.io/out-of-service';

const keyOf = ({ metadata }: TypedObject): ObjectKey => ({ namespace: metadata?.namespace, name: metadata!.name! });

export class Users extends Host {
  /**
   * The UIDs of pods that may be removed without waiting for their node, because a user requested a forced deletion or
   * retired the node.
   */
  readonly forced = new Set<string>();
  /** The number of actions in progress. */
  busy = 0;
  acted = 0;
  /** The number of successful requests, by verb and resource. */
  readonly succeeded: Record<string, number> = {};
  /** The target of the previous action, if the next action follows up on it. */
  focus: TypedObject | undefined;
  isSetUp = false;
  /** The requests that undo changes of unknown outcome. */
  readonly #lateUndos: (() => Promise<unknown>)[] = [];

  protected async main(): Promise<void> {
    const { prng, scenario } = this.world;
    const shared: Manifest[] = namespaces.map((name) => [resources.namespaces, { metadata: { name } }]);
    for (const manifest of [...shared, storageClass(prng), widgetDefinition]) await this.ensure(manifest);
    for (const manifest of scenario.workloads.flatMap((name) => manifestsOf(name, prng, scenario.graceSeconds)))
      await this.ensure(manifest, namespaces[0]);
    await sleep(5_000);
    this.isSetUp = true;
    for (await sleep(1); this.world.isStormy; await this.#pause()) {
      this.world.nemesis.mayInterrupt();
      this.#run(async () => {
        await actions[prng.pick(scenario.actions)]!(this);
      });
    }
    this.#run(() => this.#tidyUp());
  }

  /**
   * Waits until the next action. Follow-ups come in bursts, so the other pauses are lengthened to keep the mean rate of
   * actions about the same.
   */
  async #pause(): Promise<void> {
    const { prng, scenario } = this.world;
    if (prng.chance(scenario.followUpChance)) return sleep(prng.pick([10, 50, 300]));
    await sleep(prng.integer(1, Math.round((2 * scenario.actionEveryMs) / (1 - scenario.followUpChance))));
    this.focus = undefined;
  }

  /**
   * Sends one request to a random master, preferring those that are serving. A success is counted under `kind`.
   *
   * @throws ApiError if the request fails
   */
  async call<T>(kind: string, what: string, send: (client: ApiClient) => Promise<T>): Promise<T> {
    const { masters, prng } = this.world;
    const serving = masters.filter(({ plane }) => plane);
    const master = prng.pick(serving.length > 0 ? serving : masters);
    this.world.note(() => `USER ${what}, at ${master.name}`);
    const result = await request(master, requestTimeoutMs, async () => {
      if (!master.plane) throw new ApiError('ServiceUnavailable', 'the master is starting');
      return send(master.plane.adminClient);
    }).catch((error: unknown) => {
      // Fails the run, because an action whose request is malformed would never test anything.
      if (isReason(error, 'Invalid') || isReason(error, 'BadRequest')) this.world.fail(error);
      throw error;
    });
    this.acted++;
    this.succeeded[kind] = (this.succeeded[kind] ?? 0) + 1;
    return result;
  }

  create([resource, object]: Manifest, namespace?: string): Promise<TypedObject> {
    const metadata = { ...object.metadata, ...(namespace && { namespace }) };
    const what = `creates ${resource.resource} ${namespace ?? ''}/${metadata.name}`;
    return this.call(`create ${resource.resource}`, what, (client) =>
      client.create(resource, structuredClone({ ...object, metadata })),
    );
  }

  delete(resource: GroupVersionResource, object: TypedObject, options: DeleteOptions = {}): Promise<void> {
    const key = keyOf(object);
    const exact = { ...options, preconditions: { uid: uidOf(object) } };
    return this.call(
      `delete ${resource.resource}`,
      `deletes ${describe(object)} ${JSON.stringify(options)}`,
      (client) =>
        this.world.requests.deletion(
          'user',
          resource,
          key,
          client.delete(resource, key, exact),
          options.propagationPolicy,
          exact.preconditions.uid,
        ),
    );
  }

  evict(pod: TypedObject): Promise<void> {
    const target = { ...keyOf(pod), uid: uidOf(pod) };
    return this.call('evict pods', `evicts ${describe(pod)}`, (client) =>
      this.world.requests.deletion('eviction', resources.pods, target, client.evict(target)),
    );
  }

  patch(resource: GroupVersionResource, object: TypedObject, patch: object): Promise<unknown> {
    const what = `patches ${describe(object)} with ${JSON.stringify(patch)}`;
    return this.call(`patch ${resource.resource}`, what, (client) =>
      client.patch(resource, keyOf(object), 'strategic', patch),
    );
  }

  /**
   * Adds or removes a taint without `timeAdded`, like `kubectl taint`. The taint has both NoExecute and NoSchedule, so
   * that evicted pods with a timed toleration are not scheduled back.
   */
  async setTaint(name: string, key: string, isPresent: boolean): Promise<void> {
    await this.call('update nodes', `${isPresent ? 'adds' : 'removes'} the taint ${key} of ${name}`, async (client) => {
      const node = await client.get<Node>(resources.nodes, { name });
      const others = (node.spec?.taints ?? []).filter((taint) => taint.key !== key);
      const taints = isPresent ? [...others, { key, effect: 'NoSchedule' }, { key, effect: 'NoExecute' }] : others;
      await client.update(resources.nodes, { ...node, spec: { ...node.spec, taints } });
    });
  }

  async ensure(manifest: Manifest, namespace?: string): Promise<void> {
    await this.insist(() => this.create(manifest, namespace), 'AlreadyExists');
  }

  /**
   * Repeats a request until it succeeds or fails with the reason `accepted`. An `Invalid` error, or one that is not an
   * ApiError, is rethrown.
   */
  async insist(send: () => Promise<unknown>, accepted: 'AlreadyExists' | 'NotFound'): Promise<void> {
    for (;;) {
      try {
        return void (await send());
      } catch (error) {
        if (isReason(error, accepted)) return;
        if (!(error instanceof ApiError) || error.reason === 'Invalid') throw error;
        this.world.note(() => `USER gets ${String(error)}`);
        await sleep(1_000);
      }
    }
  }

  /**
   * Awaits a request that the caller will undo. A request that failed may still take effect after it was undone, for
   * example when a paused master resumes. So if it fails, `undo` is sent once more after all faults have ended.
   */
  async undoLaterIfFailed(change: Promise<unknown>, undo: () => Promise<unknown>): Promise<void> {
    try {
      await change;
    } catch (error) {
      this.#lateUndos.push(undo);
      throw error;
    }
  }

  /**
   * Deletes the Node of a powered-off machine, or taints it as out of service. Calls `repaired` when the machine may be
   * powered on again.
   */
  retire({ name }: Machine, how: 'deleted' | 'out of service', repaired: () => void): void {
    const { prng, history } = this.world;
    // Treats the machine's pods as force-deleted, because they may be removed after it has booted and started them.
    for (const pod of history.pods) if (pod.spec?.nodeName === name) this.forced.add(uidOf(pod));
    const taint = (isPresent: boolean) => this.insist(() => this.setTaint(name, outOfService, isPresent), 'NotFound');
    this.#run(async () => {
      await sleep(prng.integer(0, 15_000));
      // Looks the Node up for each attempt, because a late Hello may have created it again.
      const remove = async () => {
        const node = history.get(resources.nodes, name);
        if (node) await this.delete(resources.nodes, node);
      };
      await (how === 'out of service' ? taint(true) : this.insist(remove, 'NotFound'));
      await sleep(prng.integer(5_000, 30_000));
      if (how === 'out of service') await taint(false);
      repaired();
    });
  }

  /**
   * Recreates the Widget definition after all other actions have ended. Without the definition, the garbage collector
   * correctly keeps the dependents of deleted Widgets. Then undoes the changes of unknown outcome.
   */
  async #tidyUp(): Promise<void> {
    const [resource, { metadata }] = widgetDefinition;
    while (this.busy > 1 || this.world.history.get(resource, metadata!.name!)?.metadata?.deletionTimestamp)
      await sleep(1_000);
    await this.ensure(widgetDefinition);
    if (this.#lateUndos.length === 0) return;
    const { events, nemesis } = this.world;
    await sleep(Math.max(0, nemesis.endsMs - events.nowMs) + lateRequestMs);
    for (const undo of this.#lateUndos) await this.insist(undo, 'NotFound');
  }

  #run(action: () => Promise<unknown>): void {
    const failed = (error: unknown) => {
      if (!(error instanceof ApiError)) this.world.fail(error);
      this.world.note(() => `USER gets ${String(error)}`);
    };
    const run = () => action().catch(failed);
    this.busy++;
    this.lane!.at(0, () => void run().finally(() => this.busy--));
  }
}
