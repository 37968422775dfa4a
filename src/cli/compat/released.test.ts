/** Tests command lines that were written for earlier releases against a real API server. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { resources } from '../../api/types.ts';
import { type HttpHarness, startHttpHarness } from '../../apiserver/testing/http-harness.ts';
import { writeKubeconfig } from '../../pki/kubeconfig.ts';
import { createProgram } from '../program.ts';
// The program loads these lazily, which would count toward the time limit of the first test.
import './get.ts';
import './writes.ts';

const directory = mkdtempSync(join(tmpdir(), 'released-'));
const kubeconfig = join(directory, 'kubeconfig');
const namespace = 'default';
let http: HttpHarness;

beforeAll(async () => {
  http = await startHttpHarness();
  const server = `https://127.0.0.1:${http.server.port}`;
  writeKubeconfig(kubeconfig, { server, clusterName: 'c', userName: 'admin', files: http.pki.files('admin') });
});
afterEach(() => vi.unstubAllEnvs());
afterAll(async () => {
  await http.stop();
  rmSync(directory, { recursive: true });
});

const use = (release: string) => vi.stubEnv('TRIMAST_CLI_COMPAT', release);

async function run(line: string): Promise<{ stdout: string; stderr: string; error?: Error }> {
  const spies = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, 'write').mockReturnValue(true));
  const failure = await createProgram()
    .parseAsync(['--kubeconfig', kubeconfig, ...line.split(' ')], { from: 'user' })
    .then(
      () => ({}),
      (error: Error) => ({ error }),
    );
  const [stdout = '', stderr = ''] = spies.map((spy) => spy.mock.calls.map(([text]) => text).join(''));
  for (const spy of spies) spy.mockRestore();
  return { stdout, stderr, ...failure };
}

function fileOf(...documents: string[]): string {
  const file = join(directory, 'manifest.yaml');
  writeFileSync(file, documents.join('\n---\n'));
  return file;
}

const configMap = (name: string, more = '') => `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\n${more}`;
const held = (name: string) => configMap(name, '  finalizers: [example.com/hold]');
const podSpec = '{nodeName: lost, automountServiceAccountToken: false, containers: [{name: c, image: i}]}';
const pod = (name: string) => `{apiVersion: v1, kind: Pod, metadata: {name: ${name}}, spec: ${podSpec}}`;
const deployment = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web},
  spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: ${podSpec}}}}`;
const stored = async (path: string) => (await http.call('GET', `/api/v1/namespaces/${namespace}/${path}`)).body;

describe('without TRIMAST_CLI_COMPAT', () => {
  it.each([
    ['prefixed', 'x-common: {k: v}\ndata: {k: v}'],
    ['dotted', '.common: &a {k: v}\ndata: *a'],
    ['anchored', 'shared: {values: &a {k: v}}\ndata: *a'],
    ['nested', '  x-owner: me\ndata: {k: v}'],
  ])('apply drops a %s helper key with a warning, also in an update', async (name, more) => {
    const warning = expect.stringMatching(/^Warning: unknown field/);
    const line = `apply -f ${fileOf(configMap(name, more))}`;
    expect(await run(line)).toEqual({ stdout: `configmap/${name} created\n`, stderr: warning });
    expect(await run(line)).toEqual({ stdout: `configmap/${name} unchanged\n`, stderr: warning });
    expect((await stored(`configmaps/${name}`)).data).toEqual({ k: 'v' });
    expect((await run(`${line} --validate=strict`)).error).toBeDefined();
  });

  it('apply refuses a misspelled field, also beside a helper key', async () => {
    const { error } = await run(`apply -f ${fileOf(configMap('typo', 'x-common: &a {k: v}\ndota: *a'))}`);
    expect(error?.cause).toMatchObject({ message: expect.stringContaining('unknown field "dota"') });
    expect((await stored('configmaps/typo')).code).toBe(404);
  });

  it.each([
    ['case', 'Data: {host: &h db, read: *h}'],
    ['unused', 'settings: {host: &h db, read: *h}'],
    ['similar', 'dtaa: {host: &h db}\nx-host: *h'],
    ['prefix', '_data: {host: db}'],
    ['indentation', 'labels: &l {k: v}\ndata: *l'],
  ])('apply does not take a mistake for a helper key: %s', async (name, more) => {
    const { error } = await run(`apply -f ${fileOf(configMap(name, more))}`);
    expect(error?.cause).toMatchObject({ message: expect.stringContaining('unknown field') });
    expect((await stored(`configmaps/${name}`)).code).toBe(404);
  });

  it.each([
    ['misspelled', 'Data: {host: &h db, read: *h}', ''],
    ['whole', 'x-data: {host: db, read: db}', ''],
    ['emptied', 'data:\n_host: db', ''],
    ['part', 'shared: {host: &h db}\ndata: {read: *h}', ''],
    ['server', 'x-data: {host: db, read: db}', ' --server-side'],
  ])('apply removes no field while it drops a helper key: %s', async (name, more, flags) => {
    await run(`apply -f ${fileOf(configMap(name, 'data: {host: db, read: db}'))}${flags}`);
    expect((await run(`apply -f ${fileOf(configMap(name, more))}${flags}`)).error).toBeDefined();
    expect((await stored(`configmaps/${name}`)).data).toEqual({ host: 'db', read: 'db' });
  });

  it('get NAME warns that it ignores a selector, but delete NAME refuses one', async () => {
    await run(`apply -f ${fileOf(configMap('named'))}`);
    expect(await run('get configmap named -l a=b')).toEqual({
      stdout: expect.stringContaining('named'),
      stderr: expect.stringContaining('--selector is ignored'),
    });
    for (const line of ['delete configmap named -l a=b', 'get configmap named -l a=b -o name'])
      expect((await run(line)).error).toMatchObject({ exitCode: 2 });
  });

  it('a delete that waits names the finalizers and the node that it waits for', async () => {
    await run(`apply -f ${fileOf(held('awaited'), pod('awaited'))}`);
    const { stderr, error } = await run('delete configmap/awaited pod/awaited --grace-period 0 --timeout 100ms');
    expect(stderr).toContain('configmap/awaited has the finalizers example.com/hold');
    expect(stderr).toContain('pod/awaited stays until the agent of node lost has stopped it');
    expect(error?.message).toContain('timed out');
  });
});

describe('with TRIMAST_CLI_COMPAT', () => {
  it('an unknown value is an error that lists the known ones, and nothing is changed', async () => {
    use('0.2.0');
    const { error } = await run(`apply -f ${fileOf(configMap('never'))}`);
    expect(error).toMatchObject({ exitCode: 2, message: expect.stringMatching(/"0.2.0".*8b724f9/) });
    expect((await stored('configmaps/never')).code).toBe(404);
  });

  it('delete does not wait, and --grace-period 0 removes a pod', async () => {
    use('8b724f9');
    await run(`apply -f ${fileOf(held('held'), pod('stuck'))}`);
    expect(await run('delete configmap held')).toEqual({ stdout: 'configmap/held deleted\n', stderr: '' });
    expect(await run('delete pod stuck --grace-period 0')).toEqual({ stdout: 'pod/stuck deleted\n', stderr: '' });
    expect((await stored('pods/stuck')).code).toBe(404);
    expect((await run('delete configmap held --wait --timeout 100ms')).error?.message).toContain('timed out');
  });

  it('delete -f goes in reverse order, and apply and delete stop at the first failure', async () => {
    use('8b724f9');
    const applied = await run(
      `apply -f ${fileOf(configMap('a'), configMap('b'), configMap('INVALID'), configMap('c'))}`,
    );
    expect(applied).toMatchObject({ stdout: 'configmap/a created\nconfigmap/b created\n', error: {} });
    expect(await run('delete configmap missing a')).toMatchObject({ stdout: '', error: {} });
    const { stdout } = await run(`delete -f ${fileOf(configMap('a'), configMap('b'))}`);
    expect(stdout).toBe('configmap/b deleted\nconfigmap/a deleted\n');
  });

  it('apply only warns of unknown fields, and scale and delete print no group', async () => {
    use('8b724f9');
    expect(await run(`apply -f ${fileOf(deployment, configMap('loose', 'comment: hello'))}`)).toEqual({
      stdout: 'deployment.apps/web created\nconfigmap/loose created\n',
      stderr: 'Warning: unknown field "comment"\n',
    });
    expect((await run('scale deploy web --replicas 2')).stdout).toBe('deployment/web scaled\n');
    expect((await run('delete deploy/web')).stdout).toBe('deployment/web deleted\n');
  });

  it('apply leaves an object unchanged that the release applied', async () => {
    use('8b724f9');
    const manifest = { kind: 'ConfigMap', apiVersion: 'v1', metadata: { name: 'old', namespace } };
    const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(manifest) };
    await http.client.create(resources.configMaps, { ...manifest, metadata: { ...manifest.metadata, annotations } });
    expect((await run(`apply -f ${fileOf(JSON.stringify(manifest))}`)).stdout).toBe('configmap/old unchanged\n');
  });

  it("get prints the server's list with typed items and managedFields, or says on stdout that it is empty", async () => {
    use('8b724f9');
    await run(`apply -f ${fileOf(configMap('listed', '  labels: {listed: here}\ndata: {a: "on"}'))}`);
    const { metadata } = await stored('configmaps?labelSelector=listed');
    const item = await stored('configmaps/listed');
    expect(item.metadata.managedFields).toMatchObject([{ manager: 'trimast' }]);
    const list = { kind: 'ConfigMapList', apiVersion: 'v1', metadata, items: [item] };
    expect((await run('get cm -l listed -o json')).stdout).toBe(`${JSON.stringify(list, undefined, 2)}\n`);
    expect((await run('get cm/listed -o json')).stdout).toBe(`${JSON.stringify(item, undefined, 2)}\n`);
    expect((await run('get cm -l listed -o yaml')).stdout).toContain('\nitems:\n- apiVersion: v1\n');
    expect(await run('get cronjobs')).toEqual({ stdout: 'No resources found.\n', stderr: '' });
    use('faf274d');
    expect((await run('get cm -l listed -o yaml')).stdout).toMatch(/\nitems:\n {2}- apiVersion: v1\n.* a: "on"\n/s);
  });

  it('arguments that the release did not have keep working', async () => {
    use('8b724f9');
    await http.client.create(resources.secrets, { metadata: { name: 's', namespace } });
    expect((await run('get secrets -o name')).stdout).toBe('secret/s\n');
    expect((await run('delete secret s --dry-run=server')).stdout).toContain('(server dry run)');
    expect((await stored('secrets/s')).kind).toBe('Secret');
  });
});
