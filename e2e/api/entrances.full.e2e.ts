/**
 * Calls a master's routes with every identity, and checks who is served and that each call that gets past the TLS
 * handshake appears in the audit log. Most routes come from the access rules, the service definitions and discovery, so
 * new ones are tested without a change here. The dashboard and registry routes are listed by hand.
 *
 * To avoid changes, calls use malformed bodies or names that do not exist. Such a call counts as served if it passes
 * authentication and authorization.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { create, type DescMessage, toBinary } from '@bufbuild/protobuf';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createKindRegistry } from '../../src/api/registry.ts';
import { type Method, methodsOf } from '../../src/apiserver/grpc/methods.ts';
import * as etcd from '../../src/gen/etcd/etcdserverpb/rpc_pb.ts';
import { Election } from '../../src/gen/etcd/v3electionpb/v3election_pb.ts';
import { Lock } from '../../src/gen/etcd/v3lockpb/v3lock_pb.ts';
import { KvService } from '../../src/gen/trimast/kv/v1/kv_pb.ts';
import { ResourceService } from '../../src/gen/trimast/resource/v1/resource_pb.ts';
import * as certificates from '../../src/pki/identities.ts';
import { PkiDirectory } from '../../src/pki/pki-directory.ts';
import { grpcRules } from '../../src/server/access/grpc-rules.ts';
import { machineRoutes } from '../../src/server/access/machine-routes.ts';
import { Cluster, type Member } from '../support/cluster.ts';
import { auditFlags, type Credential, credentialOfKubeconfig, Entrances, ownPage } from '../support/entrances.ts';

const cluster = new Cluster();
const ports = new Entrances(cluster);
const folder = mkdtempSync(join(tmpdir(), 'trimast-entrances-'));

/**
 * The identities and their user names in the audit log. The name is empty for a rejected credential, although some
 * events do name the user of the revoked certificate.
 */
const users = {
  anonymous: 'system:anonymous',
  joinToken: '',
  revoked: '',
  viewer: 'viewer',
  editor: 'editor',
  account: 'system:serviceaccount:default:default',
  node: 'system:node:probe',
  balancer: 'trimast:lb:probe',
  etcdClient: 'etcd-client',
  master: 'trimast:master:master-1',
  admin: 'kubernetes-admin',
} as const;
type Identity = keyof typeof users;
const identities = Object.keys(users) as Identity[];

const administrators: Identity[] = ['master', 'admin'];
const certified: Identity[] = ['viewer', 'editor', 'node', 'balancer', 'etcdClient', ...administrators];
const signedIn: Identity[] = ['account', ...certified];
const writers: Identity[] = ['editor', ...administrators];
const readers: Identity[] = ['viewer', ...writers];
const served: Readonly<Record<string, readonly Identity[]>> = {
  public: ['anonymous', ...signedIn],
  'join-token': ['anonymous', ...signedIn],
  rbac: readers,
  self: ['node', 'balancer', ...administrators],
  node: ['node'],
  master: ['master'],
  administrator: administrators,
  'etcd-client': ['etcdClient', ...administrators],
};

interface AuditEvent {
  readonly auditID: string;
  readonly requestURI: string;
  readonly verb: string;
  readonly userAgent?: string;
  readonly user: { readonly username?: string };
  readonly responseStatus?: { readonly code: number };
}

interface Outcome {
  readonly isServed: boolean;
  readonly detail: string;
  /** Matches the call's audit event. Undefined if the TLS handshake failed, because no call was made. */
  readonly isEvent?: ((event: AuditEvent) => boolean) | undefined;
  /** The call's unique user agent, if it had one. */
  readonly userAgent?: string;
}

interface Route {
  readonly name: string;
  readonly served: readonly Identity[];
  call(identity: Identity): Promise<Outcome>;
}

const credentials = { anonymous: {} } as Record<Identity, Credential>;
const malformed = Buffer.from([0xff]);
const allowed = new Map<string, Identity[]>();
let master: Member;
let calls = 0;

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '0', ...auditFlags(folder));
  master = (await cluster.members()).find(({ kind }) => kind === 'master')!;
  for (const [name, role] of [
    ['viewer', 'view'],
    ['editor', 'edit'],
    ['revoked', 'admin'],
  ] as const) {
    await cluster.must('user', 'add', name, '--role', role, '-n', 'default', '--file', join(folder, name));
    credentials[name] = credentialOfKubeconfig(join(folder, name));
  }
  await cluster.must('user', 'revoke', 'revoked');
  const pki = new PkiDirectory(join(cluster.dir, 'pki'));
  await pki.ensure('probe-node', certificates.agentCertificate('probe', ['127.0.0.1']));
  await pki.ensure('probe-lb', certificates.loadBalancerCertificate('probe'));
  await pki.ensure('probe-etcd', certificates.etcdClientCertificate);
  const bearer = (token: string) => ({ headers: { authorization: `Bearer ${token.trim()}` } });
  Object.assign(credentials, {
    node: ports.identity('probe-node'),
    balancer: ports.identity('probe-lb'),
    etcdClient: ports.identity('probe-etcd'),
    master: ports.identity(master.name),
    admin: credentialOfKubeconfig(cluster.kubeconfig),
    account: bearer(await cluster.kubectl('create token default')),
  });
  const asked = { ...credentials.admin, method: 'POST', body: JSON.stringify({ role: 'worker', lifeMs: 3_600_000 }) };
  const { text } = await ports.ask(master, 'api', '/trimast/tokens', asked);
  credentials.joinToken = bearer(JSON.parse(text).token ?? expect.fail(text));
}, 600_000);
afterAll(async () => {
  await cluster.destroy();
  rmSync(folder, { recursive: true });
});

const isRefusal = (code: number | undefined) => code === 401 || code === 403;
/** Matches the authorizer's denial message. A request that admission rejects has already passed authorization. */
const isDenial = /is forbidden: User .* cannot /;

function httpRoute(name: string, who: readonly Identity[], port = 'api'): Route {
  const [method = '', path = ''] = name.replace('*', 'x').split(' ');
  return {
    name,
    served: who,
    async call(identity) {
      const as = credentials[identity];
      const userAgent = `cell-${++calls}`;
      const headers = { ...as.headers, ...ownPage, 'user-agent': userAgent };
      const call = { ...as, method, headers, body: ['POST', 'PUT', 'PATCH'].includes(method) ? '{' : undefined };
      const asked = path.includes('?watch')
        ? ports.open(master, port, path, call).then((response) => ({ code: response.destroy().statusCode!, text: '' }))
        : ports.ask(master, port, path, call);
      if (port !== 'api' && !as.cert)
        return {
          isServed: await asked.then(
            ({ code }) => !isRefusal(code),
            () => false,
          ),
          detail: '',
        };
      const { code, text } = await asked;
      const isEvent = (event: AuditEvent) =>
        event.responseStatus?.code === code && (event.user.username === users[identity] || code === 401);
      return { isServed: !isRefusal(code), detail: `${code} ${text.slice(0, 200)}`, isEvent, userAgent };
    },
  };
}

/** `audited` is the verb and path that the audit log records if the call corresponds to a REST request. */
function grpcRoute(
  port: string,
  path: string,
  who: readonly Identity[],
  message: Uint8Array = malformed,
  audited?: string,
): Route {
  return {
    name: path,
    served: who.filter((identity) => certified.includes(identity)),
    async call(identity) {
      const as = credentials[identity];
      const { status, message: said, isClosed } = await ports.grpc(master, port, path, message, as);
      const isServed = !isClosed && status !== 7 && status !== 16;
      // The etcd port checks a client certificate once, when the client connects.
      const isScreened = port === 'etcd' && !served['etcd-client']!.includes(identity);
      const isEvent = ({ user, verb, requestURI, responseStatus }: AuditEvent) => {
        const asked = `${verb} ${requestURI.split('?')[0]}`;
        if (isRefusal(responseStatus?.code) === isServed) return false;
        if (identity === 'revoked') return user.username === 'revoked' && (isScreened || requestURI === path);
        return (
          user.username === users[identity] && asked === (isScreened ? 'connect /etcd' : (audited ?? `post ${path}`))
        );
      };
      return { isServed, detail: `${status} ${said}`, isEvent: as.cert ? isEvent : undefined };
    },
  };
}

async function expectTable(routes: readonly Route[]): Promise<void> {
  const wrong: string[] = [];
  const awaited = new Map<string, Outcome>();
  for (const route of routes) {
    const outcomes = await Promise.all(identities.map((identity) => route.call(identity)));
    for (const [index, outcome] of outcomes.entries()) {
      const { isServed, detail, isEvent } = outcome;
      const cell = `${identities[index]} at ${route.name}`;
      if (isServed !== route.served.includes(identities[index]!)) wrong.push(`${cell}: ${detail}`);
      if (isEvent) awaited.set(cell, outcome);
    }
  }
  expect.soft(wrong).toEqual([]);
  const notAudited = () => {
    const lines = readFileSync(join(folder, 'audit.log'), 'utf8').split('\n').slice(0, -1);
    const events = lines.map((line): AuditEvent => JSON.parse(line));
    const byAgent = Map.groupBy(events, ({ userAgent }) => userAgent);
    const isAudited = ({ isEvent, userAgent }: Outcome) =>
      (userAgent ? byAgent.get(userAgent) : events)?.some(isEvent!);
    return [...awaited].filter(([, outcome]) => !isAudited(outcome)).map(([cell]) => cell);
  };
  await expect.poll(notAudited, { interval: 1_000, timeout: 15_000 }).toEqual([]);
  console.log(`${routes.length} routes, ${routes.length * identities.length} cells, ${awaited.size} audit events`);
}

test('the machine and identity routes on the API port admit only the permitted identities', async () => {
  const routes = Object.entries(machineRoutes).map(([name, rule]) => {
    // A node's certificate is revoked when the node leaves. If the node repeats the request, it gets a success response
    // and nothing changes.
    const who = name === 'POST /trimast/leave' ? [...served[rule]!, 'revoked' as const] : served[rule]!;
    return httpRoute(rule === 'rbac' ? `${name}?namespace=default` : name, who);
  });
  await expectTable(routes);
});

test('the certificate routes on the gRPC port admit only the permitted identities', async () => {
  const routes = Object.entries(machineRoutes).filter(([name]) => name.includes('/certificates'));
  await expectTable(routes.map(([name, rule]) => httpRoute(name, served[rule]!, 'grpc')));
});

test('the methods on the gRPC port admit only the permitted identities', async () => {
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: 'default', name: 'absent' }, data: 1 };
  const request = {
    resource: { version: 'v1', resource: 'configmaps' },
    namespace: 'default',
    key: object.metadata,
    object: { content: { case: 'json', value: Buffer.from(JSON.stringify(object)) } },
    resourceVersion: '0',
    type: 2,
    patch: Buffer.from('{}'),
  };
  const routes = [...grpcRules].map(([path, rule]) => {
    if (rule !== 'rbac') return grpcRoute('grpc', path, served[rule]!);
    const { input, localName: verb } = ResourceService.methods.find(({ name }) => path.endsWith(`/${name}`))!;
    const who = ['get', 'list', 'watch'].includes(verb) ? readers : writers;
    const name = ['list', 'watch', 'create'].includes(verb) ? '' : '/absent';
    return grpcRoute('grpc', path, who, encode(input, request), `${verb} /api/v1/namespaces/default/configmaps${name}`);
  });
  await expectTable(routes);
});

test('the methods on the etcd port admit only the permitted identities', async () => {
  const services = [etcd.KV, etcd.Watch, etcd.Lease, etcd.Cluster, etcd.Maintenance, Lock, Election, KvService];
  const paths = services.flatMap(({ typeName, methods }) => methods.map(({ name }) => `/${typeName}/${name}`));
  const ruleOf = (path: string) => (/\/Member(?!List)/.test(path) ? 'administrator' : 'etcd-client');
  await expectTable(paths.map((path) => grpcRoute('etcd', path, served[ruleOf(path)]!)));
});

/** Returns the identities that may perform this request, according to a SelfSubjectAccessReview. */
async function whoMay(resourceAttributes: object): Promise<Identity[]> {
  const key = JSON.stringify(resourceAttributes);
  const body = JSON.stringify({ kind: 'SelfSubjectAccessReview', spec: { resourceAttributes } });
  const ask = async (identity: Identity) => {
    const as = credentials[identity];
    const asked = { ...as, method: 'POST', body, headers: { ...as.headers, 'content-type': 'application/json' } };
    const { text } = await ports.ask(master, 'api', '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', asked);
    return JSON.parse(text).status.allowed === true ? [identity] : [];
  };
  if (!allowed.has(key)) allowed.set(key, (await Promise.all(signedIn.map(ask))).flat());
  return allowed.get(key)!;
}

/** An object name that does not exist and that is invalid for most kinds. */
const absent = '-absent-';
const restCalls: Readonly<Record<string, string>> = {
  get: 'GET',
  list: 'GET ?limit=1',
  watch: 'GET ?watch=1',
  create: 'POST',
  update: 'PUT',
  patch: 'PATCH',
  delete: 'DELETE',
  deletecollection: 'DELETE ?labelSelector=absent',
};

function attributesOf(
  group: string,
  resource: string,
  subresource: string | undefined,
  verb: string,
  namespaced: boolean,
) {
  const hasName = subresource !== undefined || ['get', 'update', 'patch', 'delete'].includes(verb);
  const name = hasName ? absent : undefined;
  return {
    verb,
    group,
    resource,
    subresource,
    name,
    namespace: namespaced ? 'default' : resource === 'namespaces' ? name : undefined,
  };
}

test('every verb of every REST resource and subresource admits only the authorized identities', async () => {
  const get = async (path: string) => JSON.parse((await ports.ask(master, 'api', path, credentials.admin)).text);
  const { groups } = await get('/apis');
  const roots = ['/api/v1', ...groups.flatMap((one: Group) => one.versions.map((at) => `/apis/${at.groupVersion}`))];
  const listing = (resource: string) => whoMay(attributesOf('', resource, undefined, 'list', true));
  expect([await listing('pods'), await listing('secrets')]).toEqual([readers, writers]);
  const routes: Route[] = [];
  for (const root of roots) {
    const group = root === '/api/v1' ? '' : root.split('/')[2];
    for (const { name: full, namespaced, verbs } of (await get(root)).resources) {
      const [resource, subresource] = full.split('/');
      for (const verb of verbs) {
        const isStream = ['exec', 'attach', 'portforward'].includes(subresource);
        const attributes = attributesOf(group, resource, subresource, isStream ? 'create' : verb, namespaced);
        const [method, query = ''] = restCalls[verb]!.split(' ');
        const path = [root, namespaced && 'namespaces/default', resource, attributes.name, subresource].filter(Boolean);
        routes.push(httpRoute(`${method} ${path.join('/')}${query}`, await whoMay(attributes)));
      }
    }
  }
  await expectTable(routes);
}, 1_800_000);

/**
 * Returns a minimal request that reaches authorization. A request that carries an object has the name and namespace in
 * the object's metadata. The others have the namespace in field 1 and any name in field 2.
 */
function typedRequest({ verb, sends, definition }: Method): Uint8Array {
  const field = (number: number, value: string | Uint8Array) =>
    Buffer.concat([Buffer.from([(number << 3) | 2, value.length]), Buffer.from(value)]);
  const namespace = definition.namespaced ? 'default' : '';
  if (sends) return field(1, Buffer.concat([field(1, absent), field(3, namespace)]));
  if (verb === 'list' || verb === 'watch') return field(1, namespace);
  const key = Buffer.concat([field(1, namespace), field(2, absent)]);
  if (verb === 'patch') return Buffer.concat([key, Buffer.from([3 << 3, 2]), field(4, '{}')]);
  if (verb === 'process') return field(1, Buffer.concat([key, field(4, 'true')]));
  return verb === 'port' ? field(1, Buffer.concat([key, Buffer.from([3 << 3, 80])])) : key;
}

test('every typed gRPC method admits only the authorized identities', async () => {
  const restVerbs: Readonly<Record<string, string>> = {
    'create-many': 'create',
    apply: 'patch',
    act: 'create',
    log: 'get',
    process: 'create',
    port: 'create',
  };
  const routes: Route[] = [];
  for (const method of createKindRegistry({}).definitions.flatMap(methodsOf)) {
    const { group, resource, namespaced } = method.definition;
    const verb = restVerbs[method.verb] ?? method.verb;
    const who = await whoMay(attributesOf(group, resource, method.subresource, verb, namespaced));
    routes.push(typedRoute(method, who));
  }
  await expectTable(routes);
}, 1_800_000);

function typedRoute(method: Method, who: readonly Identity[]): Route {
  return {
    name: method.path,
    served: who,
    async call(identity) {
      const userAgent = `cell-${++calls}`;
      const as = credentials[identity];
      const headers = { ...as.headers, 'user-agent': userAgent, 'field-manager': 'test' };
      const { status, message, data } = await ports.grpc(master, 'api', method.path, typedRequest(method), {
        ...as,
        headers,
      });
      // A bulk creation reports each object's failure in a response message instead of the gRPC status.
      const said = method.verb === 'create-many' && data ? data.toString() : message;
      const isServed = status !== 16 && !isDenial.test(said) && !said.includes('"reason":"Unauthorized"');
      const isEvent = ({ user }: AuditEvent) => (user.username ?? '') === users[identity];
      return { isServed, detail: `${status} ${said}`, isEvent, userAgent };
    },
  };
}

test('the dashboard and registry routes admit only the permitted identities', async () => {
  const dashboard = [
    'POST /ui/codes',
    'GET /ui/session',
    'GET /ui/objects?name=x',
    'GET /ui/glance',
    'GET /ui/problems',
    'POST /ui/reach',
  ];
  const digest = `sha256:${'0'.repeat(64)}`;
  const repository = (calls: string[], who: readonly Identity[]) =>
    calls.map((call) => httpRoute(call.replace(' ', ' /v2/default/app/'), who));
  const content = ['manifests/1', `blobs/${digest}`];
  await expectTable([
    ...[...dashboard, 'GET /v2/', 'GET /v2/token', 'GET /v2/_catalog'].map((name) => httpRoute(name, signedIn)),
    ...repository(
      ['GET tags/list', `GET referrers/${digest}`, ...content.flatMap((path) => [`GET ${path}`, `HEAD ${path}`])],
      ['account', ...readers],
    ),
    ...repository(
      [
        ...['POST blobs/uploads/', 'PUT manifests/1', ...content.map((path) => `DELETE ${path}`)],
        ...['GET', 'PATCH', 'PUT', 'DELETE'].map((method) => `${method} blobs/uploads/x`),
      ],
      writers,
    ),
  ]);
});

interface Group {
  readonly versions: readonly { readonly groupVersion: string }[];
}

function encode(schema: DescMessage, fields: object): Uint8Array {
  return toBinary(schema, create(schema, fields as never));
}
