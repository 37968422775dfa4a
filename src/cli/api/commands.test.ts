/** Tests the kubectl-like commands against a real API server. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { PodTemplate } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { type HttpHarness, startHttpHarness } from '../../apiserver/testing/http-harness.ts';
import { HttpClient } from '../../client/http-client.ts';
import { loadKubeconfig } from '../../client/kubeconfig.ts';
import { writeKubeconfig } from '../../pki/kubeconfig.ts';
import { apply } from '../commands/apply.ts';
import { deleteObjects } from '../commands/delete.ts';

const directory = mkdtempSync(join(tmpdir(), 'commands-'));
const kubeconfig = join(directory, 'kubeconfig');
const stdout = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
let http: HttpHarness;
let client: HttpClient;

beforeAll(async () => {
  http = await startHttpHarness();
  const server = `https://127.0.0.1:${http.server.port}`;
  writeKubeconfig(kubeconfig, { server, clusterName: 'c', userName: 'admin', files: http.pki.files('admin') });
  client = new HttpClient(loadKubeconfig(kubeconfig));
});
afterAll(async () => {
  stdout.mockRestore();
  client.close();
  await http.stop();
  rmSync(directory, { recursive: true });
});

function fileOf(...items: object[]): { kubeconfig: string; filename: string[] } {
  const file = join(directory, 'manifest.json');
  writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  return { kubeconfig, filename: [file] };
}

describe('delete', () => {
  const secret = (name: string) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace: 'default' } });
  const remaining = async () =>
    (await client.list(resources.secrets, { namespace: 'default' })).items.map(({ metadata }) => metadata?.name);
  beforeEach(() => apply(fileOf(secret('a'), secret('b'), secret('c'))));

  it.each([
    ['secret', ['']],
    ['secret', ['a', '']],
    ['secret/', []],
    ['secret/a', ['secret/']],
    ['secret', ['a', 'secret/b']],
    ['secret', ['a', '.']],
  ])('rejects the invalid arguments %s %j, and deletes nothing', async (typed, names) => {
    await expect(deleteObjects(typed, names, { kubeconfig })).rejects.toMatchObject({ exitCode: 2 });
    expect(await remaining()).toEqual(['a', 'b', 'c']);
  });

  it('rejects -f together with a different --namespace or with object names, and deletes nothing', async () => {
    const options = fileOf(secret('a'));
    await expect(deleteObjects(undefined, [], { ...options, namespace: 'staging' })).rejects.toThrow('is staging');
    await expect(deleteObjects('secret', ['b'], options)).rejects.toThrow('not both');
    expect(await remaining()).toEqual(['a', 'b', 'c']);
  });

  it('accepts several RESOURCE/NAME arguments', async () => {
    await deleteObjects('secret/a', ['secret/b'], { kubeconfig });
    expect(await remaining()).toEqual(['c']);
  });
});

it('apply removes fields that were dropped from a list item, and keeps list items that others added', async () => {
  const templates = { group: '', version: 'v1', resource: 'podtemplates' };
  const key = { namespace: 'default', name: 'web' };
  const applyWith = (container: object, toleration: object) => {
    const spec = { containers: [{ name: 'app', image: 'a', ...container }], tolerations: [toleration] };
    return apply(fileOf({ apiVersion: 'v1', kind: 'PodTemplate', metadata: key, template: { spec } }));
  };
  const stored = async () => (await client.get<PodTemplate>(templates, key)).template!.spec!;
  await applyWith({ securityContext: { privileged: true }, env: [{ name: 'A' }] }, { key: 'k', effect: 'NoSchedule' });
  await applyWith({}, { key: 'k' });
  const { containers, tolerations } = await stored();
  expect([containers[0]!.securityContext, containers[0]!.env, tolerations![0]!.effect].filter(Boolean)).toEqual([]);
  const sidecar = { op: 'add', path: '/template/spec/containers/0', value: { name: 'sidecar', image: 's' } };
  await client.patch(templates, key, 'json', [sidecar]);
  await applyWith({}, { key: 'k' });
  expect(stdout).toHaveBeenLastCalledWith('podtemplate/web unchanged\n');
  await applyWith({ image: 'b' }, { key: 'k' });
  expect((await stored()).containers.map(({ image }) => image)).toEqual(['s', 'b']);
});
