/** `trimast/client`: a cluster as programs use it. */
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { ApiError } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import type { Logger } from '../../lib/logger.ts';
import { Informer } from '../informer.ts';
import { type ClusterAccess, loadKubeconfig } from '../kubeconfig.ts';
import { kubernetesService, MastersClient } from '../masters-client.ts';
import type { Kind } from './kinds.ts';
import type { Cluster, ConnectOptions, InformerOptions, Informer as PublicInformer } from './types.ts';

const podFolder = '/var/run/secrets/kubernetes.io/serviceaccount';
const lastingStatuses = [400, 401, 403, 404, 405, 422];

/** Resolves when the cluster has answered. @throws ApiError, or Error when it is not known where the cluster is */
export async function connect(options: ConnectOptions = {}): Promise<Cluster> {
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

function findAccess({ kubeconfig, context }: ConnectOptions): ClusterAccess {
  const named = kubeconfig ?? process.env.KUBECONFIG?.split(':').find((file) => file !== '');
  if (named) return loadKubeconfig(named, context);
  const usual = join(homedir(), '.kube/config');
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = process.env;
  if (!host || existsSync(usual)) return loadKubeconfig(usual, context);
  const read = (name: string) => readFileSync(join(podFolder, name), 'utf8').trim();
  const server = `https://${host.includes(':') ? `[${host}]` : host}:${port}`;
  return { server, ca: read('ca.crt'), token: read('token'), namespace: read('namespace') };
}

class ConnectedCluster extends MastersClient implements Cluster {
  readonly namespace: string;
  readonly #log: Logger;
  readonly #closed = new AbortController();

  constructor(access: ClusterAccess, { program = 'trimast-client', onProblem }: ConnectOptions) {
    super(access, { program });
    this.namespace = access.namespace;
    const tell = (about: { error?: unknown; err?: unknown }, message: string) =>
      onProblem?.(`${message}: ${String(about.error ?? about.err ?? '')}`);
    this.#log = { warn: tell, error: tell } as unknown as Logger;
  }

  /** Now, and whenever they change. */
  async findMasters(): Promise<void> {
    const { resource, ...selection } = kubernetesService;
    try {
      const { items } = await this.list<EndpointSlice>(resource, selection);
      await this.follow(items);
    } catch (error) {
      // It may do without: the server of the kubeconfig goes on being asked.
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
    const { onAdd, onUpdate, onDelete, ...selection } = options;
    // The informer retries every failure. Those that retrying does not cure are the caller's to see.
    await this.list(kind, { ...selection, limit: 1 }).catch((error: unknown) => {
      if (error instanceof ApiError && lastingStatuses.includes(error.code)) throw error;
    });
    const stopped = new AbortController();
    const handler = {
      ...(onAdd && { add: onAdd }),
      ...(onUpdate && { update: onUpdate }),
      ...(onDelete && { delete: onDelete }),
    };
    const informer = this.#start<T>(kind, selection, handler, stopped.signal);
    await informer.synced;
    return {
      get: (key) => informer.get(key),
      list: () => informer.list(),
      byNamespace: (namespace) => informer.byNamespace(namespace),
      stop: () => stopped.abort(),
    };
  }

  override close(): void {
    this.#closed.abort();
    super.close();
  }

  #start<T extends TypedObject>(
    { group, version, resource }: Kind<T>,
    selection: Pick<InformerOptions<T>, 'namespace' | 'labelSelector' | 'fieldSelector'>,
    handler: Parameters<Informer<T>['addHandler']>[0],
    stopped?: AbortSignal,
  ): Informer<T> {
    const about = { client: this, resource: { group, version, resource }, logger: this.#log };
    const informer = new Informer<T>({ ...about, ...selection });
    informer.addHandler(handler);
    const closed = this.#closed.signal;
    void informer.run(stopped ? AbortSignal.any([closed, stopped]) : closed);
    return informer;
  }
}
