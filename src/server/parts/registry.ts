/** Sets up this master's server for the cluster's image registry. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { Seal } from '../../apiserver/dashboard/seal.ts';
import type { ImageRegistry } from '../../apiserver/http/server.ts';
import { nodeEndpoint } from '../../apiserver/streaming/agent-endpoint.ts';
import type { ApiClient } from '../../client/types.ts';
import { ExpiringCache } from '../../lib/cache/expiring-cache.ts';
import { systemClock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import {
  Catalog,
  Holdings,
  ImageCache,
  KeptBlobs,
  type NodeAddress,
  NodeClient,
  RegistryServer,
  readSettings,
} from '../../registry/index.ts';
import type { MasterConfig } from '../config.ts';
import { ClusterRegistryAccess } from '../registry-access.ts';
import type { Api } from './api.ts';
import type { Certificates } from './certificates.ts';

/** How long the list of ready nodes is cached. */
const nodesLifeMs = 1_000;

export interface Registry extends ImageRegistry {
  readonly holdings: Holdings;
  readonly store: NodeClient;
  readonly nodes: () => Promise<readonly NodeAddress[]>;
  readonly pods: () => readonly Pod[];
  stop(): Promise<void>;
}

/** `folder` is the directory that buffers downloads from other registries until they are stored on nodes. */
export function createRegistry(
  { api, client }: Pick<Api, 'api' | 'client'>,
  certificates: Pick<Certificates, 'own'>,
  seal: Seal,
  pods: () => readonly Pod[],
  folder: string,
  logger: Logger,
  { clusterId, epoch = 1 }: Pick<MasterConfig, 'clusterId' | 'epoch'> = { clusterId: '' },
): Registry {
  const clock = systemClock;
  const store = new NodeClient(certificates.own, `${clusterId}/${epoch}`);
  const nodes = readyNodes(client);
  const settings = () => readSettings(client);
  const copies = async () => (await settings()).copies;
  const blobs = new KeptBlobs({ store, nodes, copies, random: Math.random, clock, logger });
  const catalog = new Catalog(client);
  const holdings = new Holdings({ client, catalog, blobs, pods, clock, logger });
  const cache = new ImageCache({ client, holdings, settings, folder, clock, logger });
  const access = new ClusterRegistryAccess(api, seal, clock, { api, client });
  const maintenance = { client, catalog, store, nodes, clock };
  const server = new RegistryServer({ holdings, cache, access, maintenance, logger });
  return {
    holdings,
    pods,
    store,
    nodes,
    async stop() {
      await cache.stop();
      store.close();
    },
    owns: RegistryServer.owns,
    // The casts are safe, because the server uses only the API that HTTP/1.1 and HTTP/2 share.
    answer: (request, response) => server.answer(request as IncomingMessage, response as ServerResponse),
  };
}

function readyNodes(client: ApiClient): () => Promise<readonly NodeAddress[]> {
  const known = new ExpiringCache<Promise<readonly NodeAddress[]>>(1, systemClock);
  return () => {
    const kept = known.get('');
    if (kept) return kept;
    const list = client
      .list<Node>(resources.nodes, { resourceVersion: '0', lean: true })
      .then(({ items }) => items.filter(isReady).flatMap(addressOf));
    known.set('', list, nodesLifeMs);
    return list;
  };
}

function isReady({ status }: Node): boolean {
  return status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True') ?? false;
}

function addressOf(node: Node): NodeAddress[] {
  const name = node.metadata?.name ?? '';
  try {
    const { host, port } = nodeEndpoint(node, name);
    return [{ name, host, port }];
  } catch {
    // The node has not reported an address.
    return [];
  }
}
