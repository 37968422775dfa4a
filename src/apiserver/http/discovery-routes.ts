/**
 * The discovery routes: `/api` and `/apis` (plain and aggregated), `/openapi`, `/version` and the OpenID Connect
 * documents.
 */
import { withCustomSchemas } from '../../api/custom-resources/schema-set.ts';
import { type AggregatedVersion, aggregatedDiscovery, aggregatedMediaType } from '../../api/discovery/aggregated.ts';
import { groupVersionPath, type ServedResource } from '../../api/discovery/groups.ts';
import { apiGroup, apiGroupList, apiResourceList, apiVersions } from '../../api/discovery/plain.ts';
import { createOpenApi, type OpenApi } from '../../api/openapi/document.ts';
import { openApiV2Document } from '../../api/openapi/document-v2.ts';
import { servedSchemas } from '../../api/openapi/served-schemas.ts';
import type { SchemaSet } from '../../api/schema/schema.ts';
import type { Aggregator } from '../aggregation/aggregator.ts';
import {
  mergeAggregated,
  mergeGroupDocument,
  mergeGroupList,
  mergeOpenApiIndex,
  mergeOpenApiV2,
} from '../aggregation/merge.ts';
import { RemoteDocuments } from '../aggregation/remote-documents.ts';
import type { RemoteService } from '../aggregation/remote-services.ts';
import { metricsResources } from '../metrics-api/resources.ts';
import type { ResourceApi } from '../resource-api.ts';
import { virtualResources } from '../virtual/index.ts';
import { sendDocument } from './etag.ts';
import type { Exchange } from './exchange.ts';
import { parseAccept } from './negotiate.ts';
import { encodeOpenApiV2, openApiV2ContentType, openApiV2MediaType } from './openapi-v2.ts';

/** The Kubernetes version that this server implements. */
export const kubernetesVersion = 'v1.37.3+trimast';

export const versionInfo = {
  major: '1',
  minor: '37',
  emulationMajor: '1',
  emulationMinor: '37',
  minCompatibilityMajor: '1',
  minCompatibilityMinor: '36',
  gitVersion: kubernetesVersion,
  gitCommit: '',
  gitTreeState: 'clean',
  buildDate: '1970-01-01T00:00:00Z',
  goVersion: '',
  compiler: `node ${process.version}`,
  platform: `${process.platform}/${process.arch === 'x64' ? 'amd64' : process.arch}`,
} as const;

/** Serves the document at `path`. Returns undefined if there is none. */
export type DocumentRoutes = (exchange: Exchange, path: string) => Promise<void> | undefined;

/** `serverAddress` returns the host and port at which clients reach this server. */
export function createDiscoveryRoutes(
  api: ResourceApi,
  serverAddress: () => string,
  aggregator?: Aggregator,
): DocumentRoutes {
  const builtInOpenApi = createOpenApi(
    api.schemas,
    [...api.registry.definitions.filter(({ custom }) => !custom), ...virtualResources],
    kubernetesVersion,
  );
  let state: DiscoveryState | undefined;
  /** Returns the discovery data, which is rebuilt when the set of served kinds changes. */
  const current = (): DiscoveryState => {
    const generation = api.registry.generation ?? 0;
    if (state?.generation !== generation) state = discoveryState(api, builtInOpenApi, generation);
    return state;
  };
  const json = (value: object) => Buffer.from(JSON.stringify(value));
  const documents = aggregator && new RemoteDocuments(aggregator, api.clock);
  const isOf = (remote: RemoteService) => (one: { readonly group: string; readonly version: string }) =>
    one.group === remote.group && one.version === remote.version;
  /** Ignores APIServices that claim a group version that this server serves itself. */
  const remotes = () =>
    (aggregator?.services.list() ?? []).filter((remote) => !api.registry.definitions.some(isOf(remote)));
  /**
   * The resources that this server lists as its own. The built-in metrics API is omitted if an APIService provides that
   * API.
   */
  const ownResources = () => {
    const { documented, resources } = current();
    return remotes().some((remote) => metricsResources.some(isOf(remote))) ? documented : resources;
  };

  async function sendAggregated(exchange: Exchange, version: AggregatedVersion, core: boolean): Promise<void> {
    const document = aggregatedDiscovery(ownResources(), version, core);
    const others = core ? [] : remotes();
    const found = new Map(
      await Promise.all(others.map(async (remote) => [remote, await documents!.version(remote)] as const)),
    );
    const merged = mergeAggregated(document, others, (remote) => found.get(remote)!);
    return sendDocument(exchange, aggregatedMediaType(version), json(merged));
  }

  async function remoteOpenApi(path: '/openapi/v2' | '/openapi/v3'): Promise<Map<RemoteService, object>> {
    const found = new Map<RemoteService, object>();
    await Promise.all(
      remotes().map(async (remote) => {
        const document = await documents!.openApi(remote, path);
        if (document) found.set(remote, document);
      }),
    );
    return found;
  }

  async function sendOpenApiIndex(exchange: Exchange): Promise<void> {
    const merged = mergeOpenApiIndex(current().openApi.index(), await remoteOpenApi('/openapi/v3'));
    return sendDocument(exchange, 'application/json', json(merged));
  }

  /** The JSON OpenAPI v2 document is large and rarely requested, so it is rebuilt each time instead of cached. */
  async function sendOpenApiV2(exchange: Exchange): Promise<void> {
    const others = await remoteOpenApi('/openapi/v2');
    const { schemas, documented } = current();
    const document = openApiV2Document(schemas(), documented, kubernetesVersion);
    return sendDocument(exchange, 'application/json', json(mergeOpenApiV2(document, others)));
  }

  function discovery(exchange: Exchange, core: boolean): Promise<void> {
    for (const { type, parameters } of parseAccept(exchange.header('accept'))) {
      const { as, g, v } = parameters;
      const aggregated = as === 'APIGroupDiscoveryList' && g === 'apidiscovery.k8s.io';
      if (type !== 'application/json' && !(type === '*/*' && !as)) continue;
      if (as === undefined) break;
      if (aggregated && (v === 'v2' || v === 'v2beta1')) {
        return sendAggregated(exchange, v, core);
      }
    }
    return sendDocument(
      exchange,
      'application/json',
      json(core ? apiVersions(serverAddress()) : mergeGroupList(apiGroupList(ownResources()), remotes())),
    );
  }

  return (exchange, path) => {
    const parts = path.split('/').filter((part) => part !== '');
    const send = (document: object | undefined) =>
      document && sendDocument(exchange, 'application/json', json(document));
    const [root, first, second] = parts;
    const { resources, openApi, openApiV2 } = current();
    if (root === 'api') {
      if (parts.length === 1) return discovery(exchange, true);
      return parts.length === 2 ? send(apiResourceList(resources, '', first!)) : undefined;
    }
    if (root === 'apis') {
      if (parts.length === 1) return api.catchUp().then(() => discovery(exchange, false));
      if (parts.length === 2) return send(mergeGroupDocument(apiGroup(ownResources(), first!), first!, remotes()));
      return parts.length === 3 ? send(apiResourceList(resources, first!, second!)) : undefined;
    }
    const issued = tokenDocuments(api, path);
    if (issued)
      return exchange.send(200, issued.type, json(issued.document), { 'cache-control': 'public, max-age=3600' });
    if (root === 'version' && parts.length === 1) {
      return exchange.send(200, 'application/json', Buffer.from(JSON.stringify(versionInfo, null, 2)));
    }
    if (root === 'openapi' && first === 'v3') {
      if (parts.length === 2) return api.catchUp().then(() => sendOpenApiIndex(exchange));
      const document = openApi.document(parts.slice(2).join('/'));
      const immutable = exchange.query.get('hash') === document?.hash;
      // A URL with the content hash always returns the same document.
      const headers: Record<string, string> = immutable ? { expires: inOneYear(api.clock.nowMs()) } : {};
      return document && sendDocument(exchange, 'application/json', document.bytes, headers);
    }
    if (root === 'openapi' && first === 'v2') {
      if (!(exchange.header('accept') ?? '').includes(openApiV2MediaType)) return sendOpenApiV2(exchange);
      return sendDocument(exchange, openApiV2ContentType, openApiV2());
    }
    return undefined;
  };
}

/** The discovery data for one generation of served kinds. */
interface DiscoveryState {
  readonly generation: number;
  readonly resources: readonly ServedResource[];
  /** The served resources, except those of the metrics API, which the OpenAPI documents omit. */
  readonly documented: readonly ServedResource[];
  readonly openApi: OpenApi;
  /** Returns the schemas for OpenAPI v2. */
  readonly schemas: () => SchemaSet;
  readonly openApiV2: () => Buffer;
}

function discoveryState(api: ResourceApi, builtIn: OpenApi, generation: number): DiscoveryState {
  const documented: ServedResource[] = [...api.registry.definitions, ...virtualResources];
  const custom = api.registry.definitions.filter((definition) => definition.custom);
  const schemas = once(() => withCustomSchemas(servedSchemas(api.schemas, documented), custom, 2));
  const customOpenApi = once(() => createOpenApi(withCustomSchemas(api.schemas, custom, 3), custom, kubernetesVersion));
  return {
    generation,
    documented,
    resources: [...documented, ...metricsResources],
    schemas,
    openApi: custom.length === 0 ? builtIn : joinOpenApi(builtIn, customOpenApi),
    openApiV2: once(() =>
      encodeOpenApiV2(schemas(), documented.filter(isPatchable).map(patchablePath), kubernetesVersion),
    ),
  };
}

function once<T>(make: () => T): () => T {
  let made: { value: T } | undefined;
  return () => {
    made ??= { value: make() };
    return made.value;
  };
}

function joinOpenApi(builtIn: OpenApi, custom: () => OpenApi): OpenApi {
  return {
    index: () => ({ paths: { ...builtIn.index().paths, ...custom().index().paths } }),
    document: (path) => builtIn.document(path) ?? custom().document(path),
  };
}

/** OpenID Connect discovery, for services that verify service-account tokens themselves. */
function tokenDocuments(api: ResourceApi, path: string): { type: string; document: object } | undefined {
  const tokens = api.authenticator.tokens;
  if (!tokens) return undefined;
  if (path === '/openid/v1/jwks') return { type: 'application/jwk-set+json', document: tokens.keySet };
  if (path !== '/.well-known/openid-configuration') return undefined;
  const document = {
    issuer: tokens.issuer,
    jwks_uri: `${tokens.issuer}/openid/v1/jwks`,
    response_types_supported: ['id_token'],
    subject_types_supported: ['public'],
    id_token_signing_alg_values_supported: tokens.algorithms,
  };
  return { type: 'application/json', document };
}

function isPatchable(resource: ServedResource): boolean {
  return resource.verbs.includes('patch');
}

function patchablePath(resource: ServedResource) {
  const { group, version, kind } = resource;
  const scope = resource.namespaced ? '/namespaces/{namespace}' : '';
  const path = `${groupVersionPath(resource)}${scope}/${resource.resource}/{name}`;
  return { path, kind: { group, version, kind } };
}

function inOneYear(nowMs: number): string {
  return new Date(nowMs + 365 * 24 * 3600 * 1000).toUTCString();
}
