/**
 * Assigns LogPipelines and the Secrets that they name to nodes. A pipeline in the system namespace or with the `events`
 * source goes to all nodes, and any other to the nodes that run pods of its namespace.
 */
import { isOnEveryNode } from '../api/log-pipelines/scope.ts';
import { secretsOf } from '../api/log-pipelines/secret-texts.ts';
import { type LogPipeline, logPipelines, logSystemNamespace } from '../api/log-pipelines/types.ts';
import type { TypedObject } from '../api/types.ts';
import { Informer, type InformerOptions } from '../client/informer.ts';
import type { ApiClient } from '../client/types.ts';
import { type Item, itemOf, parseItem } from './items.ts';
import { whenNotServed } from './not-served.ts';

/** The maximum number of removed items remembered for resuming agents. */
const maxGone = 1_000;

/**
 * Called with the items to send to every connected node that has pods in `namespace`, or to all connected nodes if
 * `namespace` is `logSystemNamespace`.
 */
export type OnChanged = (namespace: string, items: readonly Item[], revision: number) => void;

type Stored = LogPipeline & TypedObject;

export class LogPipelineItems {
  readonly #informer: Informer<Stored>;
  readonly #gone = new Set<Item>();
  readonly #client: ApiClient;
  /**
   * Resolves once all pipelines are cached, or the kind is known not to be served. Sending assignments earlier would
   * make a node treat them as deleted.
   */
  ready: Promise<unknown> = Promise.resolve();
  readonly #onChanged: OnChanged;

  constructor(options: Omit<InformerOptions<Stored>, 'resource'>, onChanged: OnChanged) {
    this.#informer = new Informer<Stored>({ ...options, resource: logPipelines });
    this.#client = options.client;
    this.#onChanged = onChanged;
  }

  /** Starts the informer, which runs until the signal aborts. */
  start(signal: AbortSignal): void {
    this.#informer.addHandler({
      add: (pipeline) => this.#changed(pipeline),
      update: (pipeline, old) => {
        // Ignore updates that leave the spec unchanged, such as the status changes that the agents write themselves.
        if (JSON.stringify(pipeline.spec) === JSON.stringify(old.spec)) return;
        this.#changed(pipeline, old);
        const kept = new Set(itemsOf(pipeline));
        this.#rememberGone(itemsOf(old).filter((item) => !kept.has(item)));
      },
      delete: (pipeline) => {
        this.#changed(pipeline);
        this.#rememberGone(itemsOf(pipeline));
      },
    });
    void this.#informer.run(signal);
    this.ready = Promise.race([this.#informer.synced, whenNotServed(this.#client, logPipelines, signal)]);
  }

  /** Whether there are no current or deleted pipelines to send. */
  get isEmpty(): boolean {
    return this.#informer.size === 0 && this.#gone.size === 0;
  }

  /**
   * Returns the items for a node with pods in these namespaces, including the remembered items of deleted or edited
   * pipelines, which it may still hold.
   */
  itemsFor(namespaces: ReadonlySet<string>): Item[] {
    const pipelines = this.#informer.list();
    const everywhere = new Set(pipelines.filter(isOnEveryNode).flatMap(itemsOf));
    const items = new Set([...this.#gone, ...pipelines.flatMap(itemsOf)]);
    return [...items].filter((item) => everywhere.has(item) || isFor(namespaces, item));
  }

  /** Whether an existing pipeline that runs on a node with pods in these namespaces needs the item. */
  isNeeded(namespaces: ReadonlySet<string>, item: Item): boolean {
    const isLocal = isFor(namespaces, item);
    return this.#informer
      .list()
      .some((pipeline) => (isLocal || isOnEveryNode(pipeline)) && itemsOf(pipeline).includes(item));
  }

  /** Whether the item is a Secret that a pipeline names. */
  namesSecret(item: Item): boolean {
    return this.#informer.list().some((pipeline) => itemsOf(pipeline).includes(item));
  }

  get(namespace: string, name: string): TypedObject | undefined {
    return this.#informer.get(`${namespace}/${name}`);
  }

  #rememberGone(items: readonly Item[]): void {
    if (items.length > 0 && this.#gone.size >= maxGone) this.#gone.clear();
    for (const item of items) this.#gone.add(item);
  }

  #changed(pipeline: Stored, old: Stored = pipeline): void {
    const items = new Set([...itemsOf(pipeline), ...itemsOf(old)]);
    const namespace = isOnEveryNode(pipeline) || isOnEveryNode(old) ? logSystemNamespace : pipeline.metadata.namespace;
    this.#onChanged(namespace ?? '', [...items], Number(pipeline.metadata.resourceVersion ?? 0));
  }
}

/** Lists the Secrets first, so that an agent has them when it receives the pipeline. */
function itemsOf(pipeline: Stored): Item[] {
  const { namespace = '' } = pipeline.metadata;
  const secrets = secretsOf(pipeline.spec).map((name): Item => `secrets/${namespace}/${name}`);
  return [...secrets, itemOf('logpipelines', pipeline)];
}

function isFor(namespaces: ReadonlySet<string>, item: Item): boolean {
  const { namespace } = parseItem(item);
  return namespace === logSystemNamespace || namespaces.has(namespace);
}
