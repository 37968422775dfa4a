/** Tests a bearer token on a node's port: the agent has it reviewed by the API over gRPC. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { resources } from '../api/types.ts';
import { admin, createTestApi } from '../apiserver/testing/test-api.ts';
import { addResourceService } from '../grpc-api/index.ts';
import { systemClock } from '../lib/clock.ts';
import { clientCredentials, serverCredentials } from '../lib/grpc/service.ts';
import { silentLogger } from '../lib/logger.ts';
import { Session } from '../node-agent/session/session.ts';
import { WantedSet } from '../node-agent/session/wanted-set.ts';
import { TokenCallers } from '../node-agent/streaming/token-callers.ts';
import { agentCertificate, masterCertificate } from '../pki/identities.ts';
import { PkiDirectory } from '../pki/pki-directory.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-node-tokens-'));
const pki = new PkiDirectory(folder);
let server: grpc.Server;
let session: Session;
let token: string;

beforeAll(async () => {
  await pki.init('test');
  await pki.ensure('m1', masterCertificate({ name: 'm1', addresses: ['127.0.0.1'], clusterDomain: 'cluster.local' }));
  await pki.ensure('n1', agentCertificate('n1', ['127.0.0.1']));
  const { api, client, clientFor } = await createTestApi({ policy: true });
  const rbac = { group: 'rbac.authorization.k8s.io', version: 'v1' };
  await client.create({ ...rbac, resource: 'clusterroles' }, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRole',
    metadata: { name: 'scraper' },
    rules: [{ apiGroups: [''], resources: ['nodes/metrics'], verbs: ['get'] }],
  } as never);
  await client.create({ ...rbac, resource: 'clusterrolebindings' }, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name: 'scraper' },
    roleRef: { apiGroup: rbac.group, kind: 'ClusterRole', name: 'scraper' },
    subjects: [{ kind: 'ServiceAccount', namespace: 'default', name: 'default' }],
  } as never);
  const target = { resource: resources.serviceAccounts, subresource: 'token', namespace: 'default', name: 'default' };
  const request = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: {} };
  token = (await api.requestToken({ user: admin }, target, { object: request })).status!.token;
  server = new grpc.Server();
  addResourceService(server, clientFor, silentLogger);
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', serverCredentials(pki.files('m1')), (error, bound) =>
      error ? reject(error) : resolve(bound),
    ),
  );
  session = new Session({
    nodeName: 'n1',
    masters: [`127.0.0.1:${port}`],
    credentials: clientCredentials(pki.files('n1')),
    wanted: new WantedSet(),
    clock: systemClock,
    logger: silentLogger,
    random: Math.random,
    node: () => ({}) as never,
    podStatuses: () => [],
    onChanges: () => undefined,
  });
});
afterAll(() => {
  session.stop();
  server.forceShutdown();
  rmSync(folder, { recursive: true });
});

test('a service account can access only the node subresources that its roles allow', async () => {
  const callers = new TokenCallers('n1', (resource, review) => session.api.create(resource, review), systemClock);
  const user = await callers.identify(token);
  expect(user.username).toBe('system:serviceaccount:default:default');
  await callers.authorize(user, { verb: 'get', subresources: ['metrics'] });
  await expect(callers.authorize(user, { verb: 'get', subresources: ['proxy'] })).rejects.toMatchObject({ code: 403 });
  await expect(callers.identify(`${token}x`)).rejects.toMatchObject({ code: 401 });
});
