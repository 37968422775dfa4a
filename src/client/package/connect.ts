/** Implements `connect` of the public package `trimast/client`. */
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { ApiError } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Creation } from '../create-many.ts';
import { Informer } from '../informer.ts';
import type { ClusterAccess } from '../kubeconfig.ts';
import { kubernetesService, MastersClient } from '../masters-client.ts';
import type {
  ApiClient,
  DeleteOptions,
  GetOptions,
  ListOptions,
  ListResult,
  ObjectKey,
  PatchOptions,
  PatchType,
  WatchEvent,
} from '../types.ts';
import { type Call, checkSubresource } from './check-options.ts';
import { findAccess } from './find-access.ts';
import type { Kind } from './kinds.ts';
import { tolerateOptions } from './tolerate-options.ts';
import type { Cluster, ConnectOptions, InformerOptions, Informer as PublicInformer } from './types.ts';
import { defaultWaitForKindMs, waitForKind } from './wait-for-kind.ts';

/**
 * The HTTP statuses for which `informer()` rejects, if its initial check gets one. A running informer retries every
 * error.
 */
const lastingStatuses = [400, 401, 403, 404, 405, 422];

/** The limit on the ignored options that one client reports. */
const maxIgnoredOptions = 100;

/**
 * Resolves when the cluster has responded.
 * @throws ApiError, or Error if no cluster configuration is found
 */
export async function connect(given: ConnectOptions = {}): Promise<Cluster> {
  const options = tolerateOptions('connect', given, (message) => notify(given.onProblem, message)) ?? {};
  const access = findAccess(options);
  const cluster = new ConnectedCluster(access, options);
  try {
    await cluster.findMasters();
  } catch (error) {
    cluster.close();
    throw error;
  }
  return cluster;
}

function notify(onProblem: ConnectOptions['onProblem'], message: string): void {
  if (typeof onProblem === 'function') onProblem(message);
  else process.emitWarning(`trimast/client: ${message}`);
}

class ConnectedCluster extends MastersClient implements Cluster {
  readonly namespace: string;
  readonly #program: string;
  readonly #log: Logger;
  readonly #onProblem: ConnectOptions['onProblem'];
  /** The messages about ignored options that have been reported. */
  readonly #ignored = new Set<string>();
  readonly #closed = new AbortController();

  constructor(access: ClusterAccess, { program = 'trimast-client', onProblem }: ConnectOptions) {
    super(access, { program });
    this.namespace = access.namespace;
    this.#program = program;
    this.#onProblem = onProblem;
    const tell = (about: { error?: unknown; err?: unknown }, message: string) =>
      onProblem?.(`${message}: ${String(about.error ?? about.err ?? '')}`);
    this.#log = { warn: tell, error: tell } as unknown as Logger;
  }

  /** Discovers the masters and keeps following changes to them, if this client may list them. */
  async findMasters(): Promise<void> {
    const { resource, ...selection } = kubernetesService;
    try {
      const { items } = await this.list<EndpointSlice>(resource, selection);
      await this.follow(items);
    } catch (error) {
      // A client that may not list the masters works without them: all its requests go to the kubeconfig's server.
      if (error instanceof ApiError && error.reason === 'Forbidden') return;
      throw error;
    }
    let following = Promise.resolve();
    const changed = () => {
      following = following.then(() => this.follow(slices.list()));
    };
    const slices = this.#start<EndpointSlice>(resource, selection, { add: changed, update: changed, delete: changed });
  }

  async informer<T extends TypedObject>(kind: Kind<T>, options: InformerOptions<T> = {}): Promise<PublicInformer<T>> {
    const { onAdd, onUpdate, onDelete, signal, waitForKindMs, ...selection } = this.#accept('informer', options) ?? {};
    const stopped = new AbortController();
    const ended = AbortSignal.any([stopped.signal, this.#closed.signal, ...(signal ? [signal] : [])]);
    // The informer would retry every failure forever, so permanent errors are detected first and thrown to the caller.
    await waitForKind(kind, () => this.#probe(kind, { ...selection, signal: ended }), {
      timeoutMs: waitForKindMs ?? defaultWaitForKindMs(),
      signal: ended,
      onWait: (message) => notify(this.#onProblem, message),
    }).catch((error: unknown) => {
      if (error instanceof ApiError && lastingStatuses.includes(error.code)) throw error;
    });
    const handler = {
      ...(onAdd && { add: onAdd }),
      ...(onUpdate && { update: onUpdate }),
      ...(onDelete && { delete: onDelete }),
    };
    const informer = this.#start<T>(kind, selection, handler, ended);
    if (!(await informer.synced)) throw ended.reason;
    return {
      get: (key) => informer.get(key),
      list: () => informer.list(),
      byNamespace: (namespace) => informer.byNamespace(namespace),
      stop: () => stopped.abort(),
    };
  }

  /**
   * Checks that the kind can be listed and watched. With permission only to list, an informer would fill its cache but
   * not receive watch events.
   */
  async #probe(kind: Kind<TypedObject>, options: ListOptions): Promise<void> {
    const { resourceVersion } = await this.list(kind, { ...options, limit: 1 });
    await this.checkWatch(kind, { ...options, resourceVersion });
  }

  override async get<T extends TypedObject>(kind: Kind<T>, key: ObjectKey, options?: GetOptions): Promise<T> {
    return super.get(kind, key, this.#accept('get', options));
  }

  override async list<T extends TypedObject>(kind: Kind<T>, options?: ListOptions): Promise<ListResult<T>> {
    return super.list(kind, this.#accept('list', options));
  }

  override async *watch<T extends TypedObject>(kind: Kind<T>, options: ListOptions = {}): AsyncIterable<WatchEvent<T>> {
    yield* super.watch<T>(kind, this.#accept('watch', options) ?? {});
  }

  override async create<T extends TypedObject>(kind: Kind<T>, object: T, options?: never): Promise<T> {
    this.#accept('create', options);
    return super.create(kind, object);
  }

  override async createMany(
    kind: Kind<TypedObject>,
    objects: readonly TypedObject[],
    options?: never,
  ): Promise<Creation[]> {
    this.#accept('createMany', options);
    return super.createMany(kind, objects);
  }

  override async update<T extends TypedObject>(
    kind: Kind<T>,
    object: T,
    subresource?: string,
    options?: never,
  ): Promise<T> {
    checkSubresource('update', subresource);
    this.#accept('update', options);
    return super.update(kind, object, subresource);
  }

  override async patch<T extends TypedObject>(
    kind: Kind<T>,
    key: ObjectKey,
    type: PatchType,
    patch: unknown,
    subresource?: string,
    options?: PatchOptions,
  ): Promise<T> {
    checkSubresource('patch', subresource);
    const accepted = this.#accept('patch', options);
    const fieldManager = accepted?.fieldManager ?? (type === 'apply' ? this.#program : undefined);
    return super.patch(kind, key, type, patch, subresource, { ...accepted, fieldManager });
  }

  override async delete(kind: Kind<TypedObject>, key: ObjectKey, options?: DeleteOptions): Promise<void> {
    return super.delete(kind, key, this.#accept('delete', options));
  }

  override async deleteCollection(kind: Kind<TypedObject>, options: ListOptions & DeleteOptions): Promise<void> {
    return super.deleteCollection(kind, this.#accept('deleteCollection', options));
  }

  override close(): void {
    this.#closed.abort();
    super.close();
  }

  #accept<T>(call: Call, options: T): T {
    return tolerateOptions(call, options, (message) => {
      if (this.#ignored.has(message) || this.#ignored.size >= maxIgnoredOptions) return;
      this.#ignored.add(message);
      notify(this.#onProblem, message);
    });
  }

  #start<T extends TypedObject>(
    { group, version, resource }: Kind<T>,
    selection: Pick<InformerOptions<T>, 'namespace' | 'labelSelector' | 'fieldSelector'>,
    handler: Parameters<Informer<T>['addHandler']>[0],
    signal: AbortSignal = this.#closed.signal,
  ): Informer<T> {
    // The informer bypasses the option checks of `list` and `watch`, because they would reject its internal options.
    const client = { list: super.list.bind(this), watch: super.watch.bind(this) } as ApiClient;
    const about = { client, resource: { group, version, resource }, logger: this.#log };
    const informer = new Informer<T>({ ...about, ...selection });
    informer.addHandler(handler);
    void informer.run(signal);
    return informer;
  }
}
