/** Tests `trimast/client` against a real API server: client-go's credential handling, and option validation. */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { planNames } from '../../api/kinds/custom-resource-definition/plan-names.ts';
import { type HttpHarness, startHttpHarness } from '../../apiserver/testing/http-harness.ts';
import { rereadIntervalMs } from '../credentials/files.ts';
import { HttpClient } from '../http-client.ts';
import { loadKubeconfig } from '../kubeconfig.ts';
import { startProxy } from '../testing/proxy.ts';
import { connect } from './connect.ts';
import { findAccess } from './find-access.ts';
import { kinds } from './kinds.ts';

const namespace = 'default';
const execVersion = 'client.authentication.k8s.io/v1';
const opened: { close(): void }[] = [];
let http: HttpHarness;
let cluster: { server: string; 'certificate-authority': string };

beforeAll(async () => {
  http = await startHttpHarness();
  cluster = {
    server: `https://127.0.0.1:${http.server.port}`,
    'certificate-authority': http.pki.files('admin').caFile,
  };
});
afterEach(() => {
  vi.restoreAllMocks();
  for (const client of opened.splice(0)) client.close();
});
afterAll(() => http.stop());

function write(name: string, content: string | object): string {
  const path = join(http.pki.path, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
  return path;
}

const kubeconfigOf = (user: object, clusterFields: object = {}) =>
  write('kubeconfig', {
    'current-context': 'c',
    contexts: [{ name: 'c', context: { cluster: 'k', user: 'u' } }],
    clusters: [{ name: 'k', cluster: { ...cluster, ...clusterFields } }],
    users: [{ name: 'u', user }],
  });

function keep<T extends { close(): void }>(client: T): T {
  opened.push(client);
  return client;
}

const clientOf = (user: object) => keep(new HttpClient(loadKubeconfig(kubeconfigOf(user))));
const adminUser = { 'client-certificate': 'admin.crt', 'client-key': 'admin.key' };
const admin = async (options: object = {}) => keep(await connect({ kubeconfig: kubeconfigOf(adminUser), ...options }));

/** Creates a service account that may use `verbs` on ConfigMaps, and returns its token. */
async function tokenOf(name: string, verbs = ['create']): Promise<string> {
  const metadata = { name, namespace };
  const apiVersion = 'rbac.authorization.k8s.io/v1';
  await http.client.create(kinds.serviceAccounts, { apiVersion: 'v1', kind: 'ServiceAccount', metadata });
  const rules = [{ apiGroups: [''], resources: ['configmaps'], verbs }];
  await http.client.create(kinds.roles, { apiVersion, kind: 'Role', metadata, rules });
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name };
  const subjects = [{ kind: 'ServiceAccount', ...metadata }];
  await http.client.create(kinds.roleBindings, { apiVersion, kind: 'RoleBinding', metadata, roleRef, subjects });
  const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`;
  return (await http.call('POST', path, { body: {} })).body.status.token;
}

const revoke = (name: string) => http.client.delete(kinds.serviceAccounts, { namespace, name });
const configMap = (name: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace } });

async function whoAmI(client: HttpClient): Promise<string | undefined> {
  const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };
  const path = `/apis/${review.apiVersion}/selfsubjectreviews`;
  const { status } = await client.post<{ status: { userInfo: { username: string } } }>(path, review);
  return status.userInfo.username.split(':').at(-1);
}

function passRereadInterval(): void {
  const nowMs = performance.now();
  vi.spyOn(performance, 'now').mockReturnValue(nowMs + rereadIntervalMs + 1);
}

describe('credential files', () => {
  it('a token file is read again after a minute, and the last token is kept if the file is missing', async () => {
    const file = write('token', await tokenOf('first'));
    const client = clientOf({ tokenFile: 'token', token: 'stale' });
    write('token', await tokenOf('second'));
    expect(await whoAmI(client)).toBe('first');
    passRereadInterval();
    expect(await whoAmI(client)).toBe('second');
    rmSync(file);
    passRereadInterval();
    expect(await whoAmI(client)).toBe('second');
  });

  it('the token file is read again at once when the token is rejected, for single and bulk requests', async () => {
    write('token', await tokenOf('a'));
    const client = keep(await connect({ kubeconfig: kubeconfigOf({ tokenFile: 'token' }) }));
    write('token', await tokenOf('b'));
    await revoke('a');
    await client.create(kinds.configMaps, configMap('single'));
    write('token', await tokenOf('c'));
    await revoke('b');
    const created = await client.createMany(kinds.configMaps, [configMap('bulk-1'), configMap('bulk-2')]);
    expect(created.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled']);
    await revoke('c');
    await expect(client.create(kinds.configMaps, configMap('late'))).rejects.toMatchObject({ reason: 'Unauthorized' });
  });

  it('a renewed certificate is used only once its matching key is in place', async () => {
    const install = (user: string, extension: string) =>
      copyFileSync(join(http.pki.path, `${user}.${extension}`), join(http.pki.path, `own.${extension}`));
    for (const extension of ['crt', 'key']) install('eve', extension);
    const client = clientOf({ 'client-certificate': 'own.crt', 'client-key': 'own.key' });
    install('node1', 'crt');
    passRereadInterval();
    expect(await whoAmI(client)).toBe('eve');
    install('node1', 'key');
    passRereadInterval();
    expect(await whoAmI(client)).toBe('n1');
  });

  it("a pod's service account token is read again after it is rejected", async () => {
    const directory = dirname(write('pod/token', await tokenOf('old')));
    write('pod/namespace', namespace);
    copyFileSync(cluster['certificate-authority'], join(directory, 'ca.crt'));
    const service = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(http.server.port) };
    const client = keep(new HttpClient(findAccess({}, { ...service, KUBECONFIG: join(directory, 'none') }, directory)));
    write('pod/token', await tokenOf('new'));
    await revoke('old');
    expect(await whoAmI(client)).toBe('new');
  });
});

describe('credential plugins', () => {
  const script = (body: string, more: object = {}) => ({
    exec: { apiVersion: execVersion, command: 'sh', args: ['-c', body], interactiveMode: 'Never', ...more },
  });
  const prints = (status: object) => write('credential', { apiVersion: execVersion, kind: 'ExecCredential', status });

  it('a plugin runs once for all requests, and again when its credential is rejected or expires', async () => {
    const log = write('runs', '');
    const runs = () => readFileSync(log, 'utf8').trim().split('\n');
    const env = [{ name: 'OUTPUT', value: prints({ token: await tokenOf('one') }) }];
    const user = script(`echo "$KUBERNETES_EXEC_INFO" >> ${log}; cat "$OUTPUT"`, { env, provideClusterInfo: true });
    const client = clientOf(user);
    expect(await Promise.all([whoAmI(client), whoAmI(client)])).toEqual(['one', 'one']);
    expect(await whoAmI(client)).toBe('one');
    expect(runs().map((line) => JSON.parse(line))).toMatchObject([
      { kind: 'ExecCredential', spec: { interactive: false, cluster: { server: cluster.server } } },
    ]);
    prints({ token: await tokenOf('two'), expirationTimestamp: '2000-01-01T00:00:00Z' });
    await revoke('one');
    expect(await whoAmI(client)).toBe('two');
    const pem = (name: string) => readFileSync(join(http.pki.path, name), 'utf8');
    prints({ clientCertificateData: pem('eve.crt'), clientKeyData: pem('eve.key') });
    expect(await whoAmI(client)).toBe('eve');
    expect(runs()).toHaveLength(3);
  });

  it.each([
    [script('exit 3'), 'exit code 3'],
    [script('echo secret'), /output is not JSON$/],
    [script('echo {}'), 'not an ExecCredential'],
    [script('', { command: './missing', installHint: 'Ask your admin.' }), /\/missing: not found. Ask your admin.$/],
  ])('a plugin failure is an error, not an anonymous request: %j', async (user, message) => {
    await expect(connect({ kubeconfig: kubeconfigOf(user) })).rejects.toThrow(message);
  });
});

describe('kubeconfigs', () => {
  it('the files in KUBECONFIG are merged: the first definition wins, and paths are relative to their own file', async () => {
    write('users/token', await tokenOf('merged'));
    const files = [
      join(http.pki.path, 'missing'),
      write('empty', ''),
      write('contexts', { 'current-context': 'c', contexts: [{ name: 'c', context: { cluster: 'k', user: 'u' } }] }),
      write('users/config', { 'current-context': 'other', users: [{ name: 'u', user: { tokenFile: 'token' } }] }),
      kubeconfigOf({ token: 'shadowed' }),
    ];
    expect(await whoAmI(keep(new HttpClient(findAccess({}, { KUBECONFIG: files.join(':') }))))).toBe('merged');
  });

  it.each([
    [{ 'auth-provider': { name: 'oidc' } }, {}, '"auth-provider" is not supported'],
    [{ username: 'a', password: 'b' }, {}, '"username" is not supported'],
    [{ token: 't', as: 'viewer' }, {}, '"as" is not supported'],
    [
      { token: 't' },
      { server: 'https://cluster.invalid', 'proxy-url': 'ftp://proxy.invalid' },
      '"proxy-url" must be an http, https or socks5 URL',
    ],
    [{ 'client-certificate': 'admin.crt' }, {}, 'client-key is not'],
    [{ exec: { command: 'sh', apiVersion: 'client.authentication.k8s.io/v1alpha1' } }, {}, 'exec.apiVersion'],
  ])('user %j with cluster %j is rejected', (user, clusterFields, message) => {
    expect(() => loadKubeconfig(kubeconfigOf(user, clusterFields))).toThrow(message);
  });

  it('proxy-url is ignored with a warning that hides the URL, if the user asks for that', () => {
    vi.stubEnv('TRIMAST_IGNORE_PROXY_URL', '1');
    onTestFinished(() => void vi.unstubAllEnvs());
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const server = 'https://cluster.invalid:6443';
    const file = kubeconfigOf({ token: 't' }, { server, 'proxy-url': 'http://me:secret@proxy.invalid' });
    expect(loadKubeconfig(file).server).toBe(server);
    expect(warn.mock.calls).toEqual([[expect.stringMatching(/^(?!.*secret).*"proxy-url" is ignored/)]]);
  });

  it.each(['http', 'socks5'] as const)('every call goes through the %s proxy of proxy-url', async (scheme) => {
    // Only the proxy leads to the server: the kubeconfig names a port that resets every connection.
    const proxy = await startProxy(scheme, 'me:se cret', http.server.port);
    const server = `https://127.0.0.1:${proxy.trapPort}`;
    const through = (credentials: string) =>
      connect({
        kubeconfig: kubeconfigOf(adminUser, { server, 'proxy-url': `${scheme}://${credentials}@${proxy.host}` }),
      });
    const client = keep(await through('me:se%20cret'));
    const informer = await client.informer(kinds.configMaps, { fieldSelector: `metadata.name=${scheme}` });
    expect(await client.createMany(kinds.configMaps, [configMap(scheme)])).toMatchObject([{ status: 'fulfilled' }]);
    await expect.poll(() => informer.list(), { timeout: 20_000 }).toHaveLength(1);
    await expect(through('me:wrong')).rejects.toThrow(`the proxy ${proxy.host}`);
    expect([...proxy.targets, proxy.trapped()]).toEqual([`127.0.0.1:${proxy.trapPort}`, 0]);
  });

  it("the server's certificate is verified behind a proxy", async () => {
    const proxy = await startProxy('socks5', 'a:b', http.server.port);
    const fields = { server: 'https://cluster.invalid', 'proxy-url': `socks5://a:b@${proxy.host}` };
    await expect(connect({ kubeconfig: kubeconfigOf(adminUser, fields) })).rejects.toThrow('does not match');
    expect([...proxy.targets]).toEqual(['cluster.invalid:443']);
  });

  it('unsupported legacy credentials are ignored when the user has a token', () => {
    const user = { token: 't', username: 'a', password: 'b', 'auth-provider': { name: 'oidc' } };
    expect(loadKubeconfig(kubeconfigOf(user, {})).token).toBe('t');
  });
});

describe('calls', () => {
  it('an unknown or invalid option fails with BadRequest, and the object is not changed', async () => {
    const client = await admin();
    const kept = await client.create(kinds.configMaps, configMap('kept'));
    const key = { namespace, name: 'kept' };
    const change = { data: { changed: 'yes' } };
    const calls: [string, ...unknown[]][] = [
      ['delete', key, { dryrun: true }],
      ['delete', key, { dryRun: true }],
      ['delete', key, { dryRun: ['true'] }],
      ['delete', key, { preconditions: { UID: 'another' } }],
      ['delete', key, { propagationPolicy: 'orphan' }],
      ['deleteCollection', { namespace, selector: 'a=b' }],
      ['list', { namespace, selector: 'a=b' }],
      ['list', { namespace, labels: { a: 'b' } }],
      ['list', { nameSpace: namespace }],
      ['list', { labelSelector: { a: 'b' } }],
      ['list', { limit: 'one' }],
      ['deleteCollection', key],
      ['create', configMap('dry'), { dryRun: true }],
      ['update', { ...kept, ...change }, undefined, { dryRun: true }],
      ['patch', key, 'merge', change, undefined, { dryRun: true }],
      ['patch', key, 'apply', change, undefined, { force: 'false' }],
      ['patch', key, 'Merge', change],
    ];
    const untyped = client as unknown as Record<string, (...args: unknown[]) => Promise<unknown>>;
    for (const [name, ...args] of calls)
      await expect(untyped[name]!(kinds.configMaps, ...args), name).rejects.toMatchObject({ reason: 'BadRequest' });
    expect(await client.get(kinds.configMaps, key)).toEqual(kept);
  });

  it('a value of another type is converted if its meaning is clear', async () => {
    const client = await admin();
    const { metadata } = await client.create(kinds.configMaps, configMap('first'));
    await client.create(kinds.configMaps, configMap('second'));
    const count = async (options: object) => (await client.list(kinds.configMaps, options)).items.length;
    expect(await count({ limit: '1', resourceVersion: Number(metadata!.resourceVersion) })).toBe(1);
    expect(await count({ fieldSelector: ['metadata.name=first', 'metadata.namespace=default'] })).toBe(1);
  });

  it('a harmless unknown option is ignored, and reported once', async () => {
    const onProblem = vi.fn();
    const client = await admin({ onProblem });
    const key = { namespace, name: 'harmless' };
    await (client.create as (...args: unknown[]) => unknown)(kinds.configMaps, configMap(key.name), { timeoutMs: 1 });
    for (const _ of [1, 2]) expect((await client.list(kinds.configMaps, key)).items).not.toEqual([]);
    expect(onProblem.mock.calls.flat()).toEqual([
      'create: the unknown option "timeoutMs" is ignored',
      'list: the unknown option "name" is ignored',
    ]);
  });

  it('informer() waits for a CustomResourceDefinition, and says so', async () => {
    const { promise: told, resolve: onProblem } = Promise.withResolvers<string>();
    const client = await admin({ onProblem });
    const lamps = { group: 'example.com', version: 'v1', resource: 'lamps' };
    const informer = client.informer(lamps);
    expect(await Promise.race([told, informer])).toContain('waiting for lamps.example.com/v1');
    const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }];
    const spec = { group: lamps.group, scope: 'Cluster', names: { plural: 'lamps', kind: 'Lamp' }, versions };
    const definitions = { group: 'apiextensions.k8s.io', version: 'v1', resource: 'customresourcedefinitions' };
    const created = await http.client.create(definitions, { metadata: { name: 'lamps.example.com' }, spec });
    await http.client.update(definitions, { ...created, status: planNames(created, [], Date.now()) }, 'status');
    expect((await informer).list()).toEqual([]);
  });

  it('informer() rejects for a kind that does not appear in time, or that cannot be a custom resource', async () => {
    const stop = new AbortController();
    const client = await admin({
      onProblem: (text: string) => text.includes('aborted') && stop.abort(new Error('stop')),
    });
    const kind = (group: string, resource = 'missing') => ({ group, version: 'v1', resource });
    await expect(client.informer(kind('apps'))).rejects.toMatchObject({ code: 404 });
    await expect(client.informer(kind('a.test'), { waitForKindMs: 50 })).rejects.toMatchObject({ code: 404 });
    await expect(client.informer(kind('a.test', 'aborted'), { signal: stop.signal })).rejects.toThrow('stop');
  });

  it('informer() waits without a limit if TRIMAST_CLI_COMPAT is 8b724f9', async () => {
    vi.stubEnv('TRIMAST_CLI_COMPAT', '8b724f9');
    onTestFinished(() => void vi.unstubAllEnvs());
    const stop = new AbortController();
    const client = await admin({ onProblem: () => stop.abort(new Error('still waiting')) });
    let nowMs = performance.now();
    vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 60_000));
    const missing = { group: 'a.test', version: 'v1', resource: 'missing' };
    await expect(client.informer(missing, { signal: stop.signal })).rejects.toThrow('still waiting');
  });

  it('server-side apply uses trimast-client as the default field manager', async () => {
    const object = configMap('applied');
    const { metadata } = await (await admin()).patch(kinds.configMaps, object.metadata, 'apply', {
      ...object,
      data: { a: 'b' },
    });
    expect(metadata?.managedFields).toMatchObject([{ manager: 'trimast-client', operation: 'Apply' }]);
  });

  it('informer() rejects if the user may not watch, if its signal aborts, or if the client closes', async () => {
    const lister = keep(await connect({ kubeconfig: kubeconfigOf({ token: await tokenOf('lister', ['list']) }) }));
    await expect(lister.informer(kinds.configMaps, { namespace })).rejects.toMatchObject({ reason: 'Forbidden' });
    const client = await admin();
    const signal = AbortSignal.abort(new Error('cancelled'));
    await expect(client.informer(kinds.configMaps, { signal })).rejects.toThrow('cancelled');
    const waiting = client.informer(kinds.configMaps);
    client.close();
    await expect(waiting).rejects.toMatchObject({ name: 'AbortError' });
  });
});
