/**
 * Tracks the objects assigned to each node, with one watch per resource regardless of the number of agents.
 *
 * An agent that has everything up to revision R may resume with the items touched after R, at any master whose log of
 * touched items reaches back to R. Items are sent in their current state, so sending one twice is harmless.
 */

import type {
  ConfigMap,
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  Secret,
} from '../api/generated/types/core-v1.ts';
import type { RuntimeClass } from '../api/generated/types/node-v1.ts';
import { logSystemNamespace } from '../api/log-pipelines/types.ts';
import { isMirrorPod } from '../api/meta/pod-references.ts';
import { withoutManagedFields } from '../api/meta/without-managed-fields.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../api/types.ts';
import { Informer, type InformerHandler } from '../client/informer.ts';
import type { ApiClient, ObjectKey } from '../client/types.ts';
import { sleep } from '../lib/async/sleep.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { BufferArena } from '../lib/runtime-tuning/buffer-arena.ts';
import { AssignmentIndex } from './assignment-index.ts';
import { type AssignedResource, type Item, isProjectionItem, itemOf, parseItem } from './items.ts';
import { bookmarkIntervalMs, maxTouchedLogs, maxTouchedPerNode } from './limits.ts';
import { LogPipelineItems } from './log-pipelines.ts';
import { ownNode, sameOwnNode } from './own-node.ts';
import { forOlderAgent } from './projections/older-agents.ts';
import { ProjectionItems } from './projections/projection-items.ts';
import { TouchedLog } from './touched-log.ts';

/** The polling interval while waiting for the informers to reach a revision. */
const pollMs = 10;

export interface AssignmentSourceOptions {
  readonly client: ApiClient;
  readonly find: FindObject;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/** Returns this master's current copy of an object, which the caller must not modify, or undefined if it has none. */
export type FindObject = (resource: GroupVersionResource, key: ObjectKey) => TypedObject | undefined;

export type NodeListener = () => void;
export type ItemListener = (item: Item) => void;

export class AssignmentSource {
  readonly #options: AssignmentSourceOptions;
  readonly #pods: Informer<Pod>;
  readonly #secrets: Informer<Secret>;
  readonly #configMaps: Informer<ConfigMap>;
  readonly #runtimeClasses: Informer<RuntimeClass>;
  readonly #claims: Informer<PersistentVolumeClaim>;
  readonly #volumes: Informer<PersistentVolume>;
  readonly #nodes: Informer<Node>;
  /**
   * {@link revision} does not wait for LogPipelines, because a resuming agent is sent all of its LogPipelines anyway.
   */
  readonly #logPipelines: LogPipelineItems;
  readonly #projections: ProjectionItems;
  readonly #index = new AssignmentIndex();
  readonly #touched = new Map<string, TouchedLog>();
  readonly #listeners = new Map<string, Set<ItemListener>>();
  readonly #nodeListeners = new Map<string, Set<NodeListener>>();
  /** Each Node, reduced to the fields that its own agent receives. */
  readonly #ownNodes = new Map<string, Node>();
  /** Caches the JSON of objects other than pods, many of which are sent to several nodes. */
  readonly #encoded = new WeakMap<TypedObject, Uint8Array>();
  readonly #shelf = new BufferArena();
  readonly #informers: readonly Informer<TypedObject>[];
  /**
   * The informers that are currently listing. They are tracked because a deletion that a list discovers has no revision
   * of its own.
   */
  readonly #listing: Set<Informer<TypedObject>>;
  #completeAfter = 0;
  #listed: readonly Pod[] | undefined;

  constructor(options: AssignmentSourceOptions) {
    this.#options = options;
    const { client, clock, logger } = options;
    const plain = { client, clock, logger, bookmarkIntervalMs };
    this.#pods = new Informer<Pod>({ ...plain, keep: withoutManagedFields, resource: resources.pods });
    // Cache only identities: most of these objects are unused by pods and may be large. Their content is read when a
    // node needs it.
    const light = { ...plain, keep: identityOf, headSuffices: () => true };
    this.#secrets = new Informer<Secret>({ ...light, resource: resources.secrets });
    this.#configMaps = new Informer<ConfigMap>({ ...light, resource: resources.configMaps });
    const whole = { ...plain, keep: withoutManagedFields };
    this.#runtimeClasses = new Informer<RuntimeClass>({ ...whole, resource: resources.runtimeClasses });
    this.#claims = new Informer<PersistentVolumeClaim>({ ...light, resource: resources.persistentVolumeClaims });
    this.#volumes = new Informer<PersistentVolume>({ ...whole, resource: resources.persistentVolumes });
    this.#nodes = new Informer<Node>({ ...whole, resource: resources.nodes });
    this.#logPipelines = new LogPipelineItems({ ...whole, keep: withoutManagedFields }, (namespace, items) => {
      for (const node of this.#listeners.keys())
        if (namespace === logSystemNamespace || this.#index.namespacesOf(node).has(namespace))
          this.#notify(node, items);
    });
    this.#projections = new ProjectionItems({
      client,
      clock,
      logger,
      trustItems: () => this.#index.trustItems,
      onChanged: (item) => this.#index.referenceChanged(item, (node) => this.#notify(node, [item])),
    });
    this.#informers = [
      this.#pods,
      this.#secrets,
      this.#configMaps,
      this.#runtimeClasses,
      this.#claims,
      this.#volumes,
      this.#nodes,
    ] as unknown as Informer<TypedObject>[];
    this.#listing = new Set(this.#informers);
  }

  /** Starts the informers, which run until the signal aborts. */
  start(): void {
    const podChanged = (pod: Pod): void => {
      this.#listed = undefined;
      this.#noteLists();
      const { nodeName } = pod.spec ?? {};
      const isNew =
        nodeName !== undefined && !this.#logPipelines.isEmpty && !this.#index.wants(nodeName, itemOf('pods', pod));
      this.#index.setPod(pod, (node, item) => this.#touch(node, item, this.#revisionOf(pod)));
      // A new pod may be the first of its namespace on the node, which then needs that namespace's LogPipelines.
      if (isNew && !isMirrorPod(pod))
        this.#notify(nodeName, this.#logPipelines.itemsFor(new Set([pod.metadata?.namespace ?? ''])));
    };
    this.#pods.addHandler({
      add: podChanged,
      update: podChanged,
      delete: (pod) => {
        this.#listed = undefined;
        this.#noteLists();
        this.#index.removePod(itemOf('pods', pod), (node, item) => this.#touch(node, item, this.#revisionOf(pod)));
      },
    });
    this.#secrets.addHandler(this.#referenceHandler('secrets'));
    this.#configMaps.addHandler(this.#referenceHandler('configmaps'));
    this.#runtimeClasses.addHandler(this.#referenceHandler('runtimeclasses'));
    this.#claims.addHandler(this.#referenceHandler('persistentvolumeclaims', 'persistentvolumes'));
    this.#volumes.addHandler(this.#volumeHandler());
    this.#nodes.addHandler({
      add: (node) => this.#nodeChanged(node),
      update: (node) => this.#nodeChanged(node),
      delete: (node) => this.#nodeDeleted(node),
    });
    for (const informer of this.#informers) {
      // Record the list's revision immediately, before the first event advances the informer past it.
      void informer.synced.then(() => this.#noteLists());
      void informer.run(this.#options.signal);
    }
    this.#logPipelines.start(this.#options.signal);
    this.#projections.start(this.#options.signal);
  }

  /**
   * The revision up to which all informers in `#informers` have processed changes, or 0 while one of them is listing.
   * LogPipelines and projection items are not covered.
   */
  get revision(): number {
    this.#noteLists();
    return Math.min(...this.#informers.map((informer) => informer.revision));
  }

  /** The revision up to which all pod changes have been processed. 0 before the first list. */
  get podsRevision(): number {
    return this.#pods.revision;
  }

  pod(namespace: string, name: string): Pod | undefined {
    return this.#pods.get(`${namespace}/${name}`);
  }

  /** Returns all cached pods. The same array is returned until a pod changes. */
  pods(): readonly Pod[] {
    this.#listed ??= this.#pods.list();
    return this.#listed;
  }

  /** Resolves with true when {@link pods} is complete, or with false if the source stops first. */
  get podsListed(): Promise<boolean> {
    return this.#pods.synced;
  }

  node(name: string): Node | undefined {
    return this.#nodes.get(name);
  }

  get nodeCount(): number {
    return this.#nodes.size;
  }

  /** Calls `listener` for each item that changes for the node. {@link resolve} returns its current state. */
  subscribe(node: string, listener: ItemListener): () => void {
    return addListener(this.#listeners, node, listener);
  }

  /**
   * Calls `listener` whenever the Node is added or updated, including changes that are not sent to agents. A deletion
   * does not call it.
   */
  subscribeNode(node: string, listener: NodeListener): () => void {
    return addListener(this.#nodeListeners, node, listener);
  }

  /** Returns all items assigned to the node. */
  itemsOf(node: string): Item[] {
    const own: Item[] = this.#ownNodes.has(node) ? [`nodes//${node}`] : [];
    return [...own, ...this.#logItemsOf(node), ...this.#index.itemsOf(node)];
  }

  /**
   * Returns the items to send to an agent that resumes from `revision`: those that changed since, plus all of the
   * node's log and projection items and the pods that use the latter. Returns undefined if an informer is listing, this
   * master has not reached `revision`, or the log does not reach back that far.
   */
  touchedSince(node: string, revision: number): Item[] | undefined {
    if (this.revision === 0 || revision > this.#latest || revision < this.#completeAfter) return undefined;
    const log = this.#touched.get(node);
    const touched = log ? log.since(revision) : [];
    return touched && [...new Set([...this.#index.projectionsOf(node), ...touched, ...this.#logItemsOf(node)])];
  }

  /**
   * Waits until this master has reached a revision that an agent received from another master. It gives up after two
   * bookmark intervals, since the revision may belong to a different history.
   */
  async heardOf(revision: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + 2 * bookmarkIntervalMs;
    while (this.#latest < revision && !signal.aborted && clock.monotonicMs() < deadlineMs)
      await sleep(pollMs, { clock, signal });
  }

  /** The highest revision of any informer. The others may still be processing earlier events. */
  get #latest(): number {
    return Math.max(...this.#informers.map((informer) => informer.revision));
  }

  /** Like {@link resolve}, for an older agent that cannot write projected trust bundles and pod certificates. */
  resolveForOlderAgent(node: string, item: Item): Uint8Array | undefined {
    if (isProjectionItem(item)) return undefined;
    if (!item.startsWith('pods/')) return this.resolve(node, item);
    const pod = this.#index.wants(node, item) ? this.#pods.get(item.slice('pods/'.length)) : undefined;
    return encode(pod && forOlderAgent(pod));
  }

  /** Returns the item's current JSON for the node, or undefined if the item is missing or the node must not have it. */
  resolve(node: string, item: Item): Uint8Array | undefined {
    const { resource, namespace, name } = parseItem(item);
    if (resource === 'nodes') return name === node ? this.#encode(this.#ownNodes.get(name)) : undefined;
    if (resource === 'logpipelines') return this.#encode(this.#logPipelines.get(namespace, name));
    const isOfLogs =
      resource === 'secrets' &&
      !this.#logPipelines.isEmpty &&
      this.#logPipelines.isNeeded(this.#index.namespacesOf(node), item);
    if (!isOfLogs && !this.#index.wants(node, item)) return undefined;
    if (isProjectionItem(item)) return this.#projections.resolve(node, item);
    const key = `${namespace}/${name}`;
    // A pod goes to one node only, usually once, so its JSON is not cached.
    if (resource === 'pods') return encode(this.#pods.get(key));
    if (resource === 'runtimeclasses') return this.#encode(this.#runtimeClasses.get(name));
    // Read Secrets, ConfigMaps, claims and volumes from the store, because their watches may lag behind the pod watch
    // and pods need them to start.
    const { find } = this.#options;
    if (resource === 'secrets') return this.#encode(find(resources.secrets, { namespace, name }));
    if (resource === 'configmaps') return this.#encode(find(resources.configMaps, { namespace, name }));
    const claim = find(resources.persistentVolumeClaims, { namespace, name }) as PersistentVolumeClaim | undefined;
    if (resource === 'persistentvolumeclaims') return this.#encode(claim);
    const volume = claim?.spec?.volumeName;
    return volume ? this.#encode(find(resources.persistentVolumes, { name: volume })) : undefined;
  }

  /** Resolves once every informer has finished listing. */
  async ready(signal: AbortSignal): Promise<void> {
    await Promise.all([
      this.#logPipelines.ready,
      this.#projections.ready,
      ...this.#informers.map((informer) => informer.synced),
    ]);
    while (this.revision === 0 && !signal.aborted) await sleep(pollMs, { clock: this.#options.clock, signal });
  }

  /** Resolves once the pod cache has reached `revision`, or the signal aborts. */
  async podsReached(revision: number, signal: AbortSignal): Promise<void> {
    while (this.#pods.revision < revision && !signal.aborted)
      await sleep(pollMs, { clock: this.#options.clock, signal });
  }

  /**
   * Returns a handler that notifies the nodes that need a changed object. `known` lists the resources under which the
   * object's namespace and name form an item.
   */
  #referenceHandler(...known: AssignedResource[]): InformerHandler<TypedObject> {
    const changed = (object: TypedObject): void => {
      this.#noteLists();
      for (const resource of known) this.#referenceChanged(itemOf(resource, object), revisionOf(object));
    };
    return { add: changed, update: changed, delete: changed };
  }

  #volumeHandler(): InformerHandler<PersistentVolume> {
    const changed = (volume: PersistentVolume): void => {
      this.#noteLists();
      const { namespace, name } = volume.spec?.claimRef ?? {};
      if (name) this.#referenceChanged(`persistentvolumes/${namespace ?? ''}/${name}`, revisionOf(volume));
    };
    return { add: changed, update: changed, delete: changed };
  }

  #logItemsOf(node: string): Item[] {
    return this.#logPipelines.isEmpty ? [] : this.#logPipelines.itemsFor(this.#index.namespacesOf(node));
  }

  #notify(node: string, items: readonly Item[]): void {
    for (const item of items) for (const listener of this.#listeners.get(node) ?? []) listener(item);
  }

  #referenceChanged(reference: Item, revision: number): void {
    if (reference.startsWith('secrets/') && this.#logPipelines.namesSecret(reference))
      for (const node of this.#listeners.keys())
        if (this.#logItemsOf(node).includes(reference)) this.#notify(node, [reference]);
    this.#index.referenceChanged(reference, (node, item) => this.#touch(node, item, revision));
  }

  #nodeChanged(node: Node): void {
    this.#noteLists();
    const name = node.metadata?.name ?? '';
    for (const listener of this.#nodeListeners.get(name) ?? []) listener();
    const old = this.#ownNodes.get(name);
    if (old && sameOwnNode(old, node)) return;
    this.#ownNodes.set(name, ownNode(node));
    this.#touch(name, itemOf('nodes', node), revisionOf(node));
  }

  #nodeDeleted(node: Node): void {
    this.#noteLists();
    const name = node.metadata?.name ?? '';
    this.#ownNodes.delete(name);
    this.#touch(name, itemOf('nodes', node), revisionOf(node));
  }

  #touch(node: string, item: Item, revision: number): void {
    let log = this.#touched.get(node);
    if (!log) {
      // At the limit, drop the change logs of all nodes, because logs of deleted nodes accumulate. Agents that resume
      // from before this point get the full set.
      if (this.#touched.size >= maxTouchedLogs) {
        this.#touched.clear();
        this.#completeAfter = Math.max(this.#completeAfter, ...this.#informers.map((informer) => informer.revision));
      }
      log = new TouchedLog(maxTouchedPerNode);
      this.#touched.set(node, log);
    }
    log.touch(item, revision);
    for (const listener of this.#listeners.get(node) ?? []) listener(item);
  }

  /**
   * Returns the revision to log for a change caused by a pod. The referenced resources may be ahead of the pod here,
   * and another master may have sent an agent the pod but not its references. The later revision covers both.
   */
  #revisionOf(pod: Pod): number {
    return Math.max(
      revisionOf(pod),
      this.#secrets.revision,
      this.#configMaps.revision,
      this.#runtimeClasses.revision,
      this.#claims.revision,
      this.#volumes.revision,
    );
  }

  /**
   * Prevents agents from resuming at a revision before an informer's last list, because the deletions that the list
   * found may have happened at any earlier revision.
   */
  #noteLists(): void {
    for (const informer of this.#informers) {
      if (informer.revision === 0) this.#listing.add(informer);
      else if (this.#listing.delete(informer)) this.#completeAfter = Math.max(this.#completeAfter, informer.revision);
    }
  }

  #encode(object: TypedObject | undefined): Uint8Array | undefined {
    if (!object) return undefined;
    let bytes = this.#encoded.get(object);
    if (!bytes) {
      bytes = this.#shelf.put(encode(object)!);
      this.#encoded.set(object, bytes);
    }
    return bytes;
  }
}

function encode(object: TypedObject | undefined): Uint8Array | undefined {
  return object && Buffer.from(JSON.stringify(withoutManagedFields(object)));
}

function addListener<L>(all: Map<string, Set<L>>, node: string, listener: L): () => void {
  const listeners = all.get(node) ?? new Set<L>();
  all.set(node, listeners.add(listener));
  return () => {
    listeners.delete(listener);
    if (listeners.size === 0 && all.get(node) === listeners) all.delete(node);
  };
}

function identityOf<T extends TypedObject>({ metadata }: T): T {
  const { namespace, name, resourceVersion } = metadata!;
  return { metadata: { namespace, name, resourceVersion } } as T;
}

function revisionOf(object: TypedObject): number {
  return Number(object.metadata?.resourceVersion ?? 0);
}
