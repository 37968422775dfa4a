/** A connection of our own few API commands: the cluster's API, its discovery, and namespaces as kubectl has them. */
import { ApiError } from '../../api/status.ts';
import { type DiscoveredResource, discover, findKind, findResource } from '../../client/discovery.ts';
import { HttpClient } from '../../client/http-client.ts';
import { type ClusterAccess, loadKubeconfig } from '../../client/kubeconfig.ts';
import { CliError } from '../cli-error.ts';
import { explainFailure } from '../reach/explain-failure.ts';
import { type ClusterOptions, reachCluster } from '../reach/index.ts';
import type { Manifest } from './read-manifests.ts';

export interface ApiOptions extends ClusterOptions {
  readonly namespace?: string | undefined;
}

export interface ObjectLocation {
  readonly resource: DiscoveredResource;
  readonly namespace: string | undefined;
  readonly name: string;
}

export class ApiSession {
  readonly client: HttpClient;
  readonly namespace: string;
  readonly #namespaceOption: string | undefined;
  #resources: Promise<DiscoveredResource[]> | undefined;

  /** Without `access`: by the kubeconfig of the cluster. */
  constructor(options: ApiOptions, access: ClusterAccess = loadKubeconfig(reachCluster(options).kubeconfig)) {
    this.client = new HttpClient(access);
    this.namespace = options.namespace ?? access.namespace;
    this.#namespaceOption = options.namespace;
  }

  resources(): Promise<DiscoveredResource[]> {
    this.#resources ??= discover((path, accept) => this.client.raw(path, accept));
    return this.#resources;
  }

  /** By plural, singular, short name or kind. @throws CliError when the server has no such resource. */
  async resource(typed: string): Promise<DiscoveredResource> {
    const found = findResource(await this.resources(), typed);
    if (!found) throw new CliError(`the server has no resource "${typed}"`, { exitCode: 2 });
    return found;
  }

  /** Where a manifest's object belongs. @throws CliError for an unknown kind, or if it contradicts `--namespace` */
  async locate({ apiVersion, kind, metadata: { name, namespace } }: Manifest): Promise<ObjectLocation> {
    const resource = findKind(await this.resources(), apiVersion, kind);
    if (!resource) throw new CliError(`the server has no kind ${kind} in ${apiVersion}`);
    if (!resource.namespaced) return { resource, namespace: undefined, name };
    const option = this.#namespaceOption;
    if (namespace && option && namespace !== option)
      throw new CliError(`${kind} ${name}: its namespace is ${namespace}, but --namespace is ${option}`);
    return { resource, namespace: namespace || this.namespace, name };
  }

  /** The namespace to use for a resource: none for one that has none. */
  namespaceFor(resource: DiscoveredResource): string | undefined {
    return resource.namespaced ? this.namespace : undefined;
  }
}

export async function withSession<T>(options: ApiOptions, action: (session: ApiSession) => Promise<T>): Promise<T> {
  const access = await reachCluster(options).api();
  const session = new ApiSession(options, access);
  try {
    return await action(session);
  } catch (error) {
    const isSilent = error instanceof ApiError && error.cause !== undefined;
    throw isSilent ? new CliError(`${access.server}: ${explainFailure(error, access)}`) : error;
  } finally {
    session.client.close();
  }
}
