/**
 * LogPipelines, and the Secrets that they name, for the nodes that have to know them: those of the system's namespace are for all nodes, others for the nodes
 * that have pods of their namespace.
 */
import { isOnEveryNode } from '../api/log-pipelines/scope.ts';
import { secretsOf } from '../api/log-pipelines/secret-texts.ts';
import { type LogPipeline, logPipelines, logSystemNamespace } from '../api/log-pipelines/types.ts';
import type { TypedObject } from '../api/types.ts';
import { Informer, type InformerOptions } from '../client/informer.ts';
import type { ApiClient } from '../client/types.ts';
import { type Item, itemOf, parseItem } from './items.ts';
import { whenNotServed } from './not-served.ts';

/** Deleted ones that agents who come back have to be told of. */
const maxGone = 1_000;

/** A node that has pods of `namespace` has to be told these items. */
export type OnChanged = (namespace: string, items: readonly Item[], revision: number) => void;

type Stored = LogPipeline & TypedObject;

export class LogPipelineItems {
  readonly #informer: Informer<Stored>;
  readonly #gone = new Set<Item>();
  readonly #client: ApiClient;
  /** Resolves once all are in memory, or it is clear that the cluster does not have the kind yet. Before, a node would take them to be gone. */
  ready: Promise<unknown> = Promise.resolve();
  readonly #onChanged: OnChanged;

  constructor(options: Omit<InformerOptions<Stored>, 'resource'>, onChanged: OnChanged) {
    this.#informer = new Informer<Stored>({ ...options, resource: logPipelines });
    this.#client = options.client;
    this.#onChanged = onChanged;
  }

  /** Begins to list and watch, until the signal aborts. */
  start(signal: AbortSignal): void {
    this.#informer.addHandler({
      add: (pipeline) => this.#changed(pipeline),
      update: (pipeline, old) => {
        // Agents write the status themselves.
        if (JSON.stringify(pipeline.spec) !== JSON.stringify(old.spec)) this.#changed(pipeline, old);
      },
      delete: (pipeline) => {
        this.#changed(pipeline);
        if (this.#gone.size >= maxGone) this.#gone.clear();
        for (const item of itemsOf(pipeline)) this.#gone.add(item);
      },
    });
    void this.#informer.run(signal);
    this.ready = Promise.race([this.#informer.synced, whenNotServed(this.#client, logPipelines, signal)]);
  }

  /** There is nothing to tell any node. */
  get isEmpty(): boolean {
    return this.#informer.size === 0 && this.#gone.size === 0;
  }

  /** What a node has to know that has pods of these namespaces, and what it may still believe in. */
  itemsFor(namespaces: ReadonlySet<string>): Item[] {
    const pipelines = this.#informer.list();
    const everywhere = new Set(pipelines.filter(isOnEveryNode).flatMap(itemsOf));
    const items = new Set([...this.#gone, ...pipelines.flatMap(itemsOf)]);
    return [...items].filter((item) => everywhere.has(item) || isFor(namespaces, item));
  }

  /** Whether the item is a Secret that one of them names. */
  namesSecret(item: Item): boolean {
    return this.#informer.list().some((pipeline) => itemsOf(pipeline).includes(item));
  }

  get(namespace: string, name: string): TypedObject | undefined {
    return this.#informer.get(`${namespace}/${name}`);
  }

  #changed(pipeline: Stored, old: Stored = pipeline): void {
    const items = new Set([...itemsOf(pipeline), ...itemsOf(old)]);
    const namespace = isOnEveryNode(pipeline) || isOnEveryNode(old) ? logSystemNamespace : pipeline.metadata.namespace;
    this.#onChanged(namespace ?? '', [...items], Number(pipeline.metadata.resourceVersion ?? 0));
  }
}

/** Its Secrets first: an agent has them when it hears of the pipeline. */
function itemsOf(pipeline: Stored): Item[] {
  const { namespace = '' } = pipeline.metadata;
  const secrets = secretsOf(pipeline.spec).map((name): Item => `secrets/${namespace}/${name}`);
  return [...secrets, itemOf('logpipelines', pipeline)];
}

function isFor(namespaces: ReadonlySet<string>, item: Item): boolean {
  const { namespace } = parseItem(item);
  return namespace === logSystemNamespace || namespaces.has(namespace);
}
