/**
 * Runs the API server in this process, with the real HTTPS server and admission, a single-member store and no agents.
 */
import { readFileSync } from 'node:fs';
import type { ResourceDefinition } from '../src/api/definition.ts';
import type { Node } from '../src/api/generated/types/core-v1.ts';
import type { ServiceCIDR } from '../src/api/generated/types/networking-v1.ts';
import { timestampOf } from '../src/api/meta/timestamp.ts';
import { resources, type TypedObject } from '../src/api/types.ts';
import { Fairness } from '../src/apiserver/fairness/index.ts';
import { createApiServer } from '../src/apiserver/http/server.ts';
import { AgentClient, createStreamingProxy } from '../src/apiserver/streaming/index.ts';
import { createTestApi } from '../src/apiserver/testing/test-api.ts';
import type { ApiClient } from '../src/client/types.ts';
import { systemClock } from '../src/lib/clock.ts';
import { silentLogger } from '../src/lib/logger.ts';
import { ReloadingCertificates } from '../src/lib/tls/reloading-certificates.ts';
import { adminCertificate, agentCertificate, masterCertificate, userCertificate } from '../src/pki/identities.ts';
import { PkiDirectory } from '../src/pki/pki-directory.ts';
import { FuzzClient } from './client.ts';
import { settleDefinitions } from './settle.ts';
import type { Identity, Target } from './types.ts';

export interface InProcessTarget extends Target {
  definitions(): readonly ResourceDefinition[];
}

/** Creates a cluster's certificates, which all sessions share. */
export async function createPki(folder: string): Promise<PkiDirectory> {
  const pki = new PkiDirectory(folder);
  await pki.init('fuzz');
  await pki.ensure('master', masterCertificate({ name: 'm1', addresses: [], clusterDomain: 'cluster.local' }));
  await pki.ensure('admin', adminCertificate);
  await pki.ensure('eve', userCertificate('eve', []));
  await pki.ensure('node1', agentCertificate('n1', ['127.0.0.1']));
  return pki;
}

export async function startInProcess(pki: PkiDirectory): Promise<InProcessTarget> {
  const { api, store, client } = await createTestApi({ policy: true, serviceFamilies: ['IPv4'] });
  await addServiceRange(client);
  const errors: string[] = [];
  const logger = silentLogger.child({});
  logger.error = ((about: { err?: unknown }, message: string) => {
    errors.push(
      `${message}: ${about.err instanceof Error ? (about.err.stack ?? about.err.message) : JSON.stringify(about)}`,
    );
  }) as typeof logger.error;
  const agents = new AgentClient(new ReloadingCertificates(pki.files('master')));
  const findNode = (name: string) => client.get<Node>(resources.nodes, { name });
  const server = createApiServer({
    api,
    tls: pki.files('master'),
    listen: { host: '127.0.0.1', port: 0 },
    logger,
    streaming: createStreamingProxy({ findNode, agents }),
    fairness: new Fairness({ store, clock: systemClock }),
  });
  await server.listen();
  const tlsOf = (identity: Identity) => {
    if (identity === 'none') return { ca: readFileSync(pki.files('admin').caFile) };
    const { caFile, certFile, keyFile } = pki.files(identity);
    return { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
  };
  const fuzzClient = new FuzzClient({ host: '127.0.0.1', port: server.port, tlsOf });
  return {
    definitions: () => api.registry.definitions,
    send: (request) => fuzzClient.send(request),
    stateMark: () => {
      const { revision, hash } = store.stateHash();
      return `${revision} ${hash}`;
    },
    settle: () => settleDefinitions(client),
    loggedErrors: () => errors.splice(0),
    async close() {
      fuzzClient.close();
      await server.close();
      api.close();
    },
  };
}

/** Creates the ServiceCIDR from which Services get their addresses. */
async function addServiceRange(client: ApiClient): Promise<void> {
  const ranges = { group: 'networking.k8s.io', version: 'v1', resource: 'servicecidrs' };
  const metadata = { name: 'kubernetes' };
  const spec = { cidrs: ['10.96.0.0/24'] };
  const range = { apiVersion: 'networking.k8s.io/v1', kind: 'ServiceCIDR', metadata, spec };
  const present = await client.create<ServiceCIDR & TypedObject>(ranges, range);
  const ready = { type: 'Ready', status: 'True' as const, reason: '', message: '', lastTransitionTime: timestampOf(0) };
  await client.update(ranges, { ...present, status: { conditions: [ready] } }, 'status');
}
