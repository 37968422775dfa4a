/** The connection of a command that uses the Kubernetes API, with discovery and kubectl's rules for namespaces. */
import { ApiError } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import { type DiscoveredResource, discover, findKind, findResource } from '../../client/discovery.ts';
import { HttpClient } from '../../client/http-client.ts';
import { type ClusterAccess, loadKubeconfig } from '../../client/kubeconfig.ts';
import { isPathName } from '../../client/paths.ts';
import { CliError } from '../cli-error.ts';
import { explainFailure } from '../reach/explain-failure.ts';
import { type ClusterOptions, reachCluster } from '../reach/index.ts';
import { usageError } from '../usage-error.ts';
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
  readonly #warned = new Set<string>();
  #resources: Promise<DiscoveredResource[]> | undefined;

  /** `access` defaults to the cluster's kubeconfig. */
  constructor(options: ApiOptions, access: ClusterAccess = loadKubeconfig(reachCluster(options).kubeconfig)) {
    // Rejects "", "." and "..". An empty namespace, such as from an unset shell variable, would select all namespaces.
    if (options.namespace !== undefined && !isPathName(options.namespace))
      throw usageError(`--namespace: "${options.namespace}" is not a valid namespace name`);
    this.client = new HttpClient(access);
    this.namespace = options.namespace ?? access.namespace;
    this.#namespaceOption = options.namespace;
  }

  resources(): Promise<DiscoveredResource[]> {
    this.#resources ??= discover((path, accept) => this.client.raw(path, accept));
    return this.#resources;
  }

  /**
   * Finds a resource by plural, singular, short name or kind. @throws CliError when the server has no such resource.
   */
  async resource(typed: string): Promise<DiscoveredResource> {
    const found = findResource(await this.resources(), typed);
    if (!found) throw new CliError(`the server has no resource type "${typed}"`, { exitCode: 2 });
    return found;
  }

  /** Like {@link resource}, but a category such as `all` yields the preferred version of each of its resources. */
  async resourcesOf(typed: string): Promise<DiscoveredResource[]> {
    const members = (await this.resources()).filter(({ categories }) => categories.includes(typed));
    const byName = Map.groupBy(members, ({ group, resource }) => `${resource}.${group}`);
    return members.length > 0 ? [...byName.values()].map(([preferred]) => preferred!) : [await this.resource(typed)];
  }

  /** Sends a request with an optional JSON body, prints the server's warnings, and returns the parsed response. */
  async request<T = TypedObject>(
    method: string,
    path: string,
    query: Readonly<Record<string, string>> = {},
    body?: object,
    contentType?: string,
  ): Promise<T> {
    const search = new URLSearchParams(query);
    const response = await this.client.transport.send({
      method,
      path: search.size > 0 ? `${path}?${search}` : path,
      body: body && JSON.stringify(body),
      contentType,
      onWarning: (text) => this.warn(text),
    });
    return JSON.parse(response.toString('utf8')) as T;
  }

  /** Prints each distinct warning once. */
  warn(text: string): void {
    if (!this.#warned.has(text)) process.stderr.write(`Warning: ${text}\n`);
    this.#warned.add(text);
  }

  /**
   * Returns the resource, namespace and name of a manifest's object. @throws CliError for an unknown kind, or if the
   * object's namespace contradicts `--namespace`
   */
  async locate({ apiVersion, kind, metadata: { name, namespace } }: Manifest): Promise<ObjectLocation> {
    const resource = findKind(await this.resources(), apiVersion, kind);
    if (!resource)
      throw new CliError(
        `the server has no kind ${kind} in ${apiVersion}; for a custom resource, create its CustomResourceDefinition first`,
      );
    if (!resource.namespaced) return { resource, namespace: undefined, name };
    const option = this.#namespaceOption;
    if (namespace && option && namespace !== option)
      throw new CliError(`${kind} ${name}: its namespace is ${namespace}, but --namespace is ${option}`);
    return { resource, namespace: namespace || this.namespace, name };
  }

  /** Returns the namespace to use, or undefined for a cluster-scoped resource. */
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
