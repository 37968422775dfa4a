/** Runs the real Helm, with releases in namespace `a`, where the user `team` has the `edit` role. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Secret } from '../../src/api/generated/types/core-v1.ts';
import { helmImage } from '../support/addon-images.ts';
import { Cluster } from '../support/cluster.ts';
import { launcher } from '../support/machines/masters.ts';
import { must } from '../support/machines/run.ts';

const cluster = new Cluster();
const work = mkdtempSync(join(tmpdir(), 'trimast-helm-'));
const slowly = { interval: 2_000, timeout: 180_000 };
const helm = (...args: string[]) =>
  must(process.env.TRIMAST_HELM ?? 'helm', ['--kubeconfig', cluster.kubeconfig, '-n', 'a', ...args]);

const template = `apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data: {state: "{{ .Chart.Version }} {{ .Values.size }}"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ .Release.Name }}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}-farewell, annotations: {helm.sh/hook: pre-delete}}
`;
const archive = (version: string) => join(work, `shop-${version}.tgz`);

function applyChart(name: string, size: string, annotations = {}): Promise<string> {
  const spec = { chartContent: readFileSync(archive('2.0.0'), 'base64'), targetNamespace: 'a', set: { size } };
  const metadata = { namespace: 'kube-system', name, annotations };
  return cluster.kubectl(
    'apply -f -',
    JSON.stringify({ apiVersion: 'helm.cattle.io/v1', kind: 'HelmChart', metadata, spec }),
  );
}

const state = (name: string) => cluster.kubectl(`-n a get configmap ${name} -o jsonpath={.data.state}`);
const ready = (name: string, field: string) =>
  cluster.kubectl(`-n kube-system get helmchart ${name} -o jsonpath={.status.conditions[0].${field}}`);

/**
 * Returns the Secret of a release's first revision, renumbered to `version`, with a ConfigMap of namespace `b` added to
 * its manifest.
 */
async function edited(name: string, version = 1): Promise<string> {
  const { metadata, data, ...rest } = await cluster.json<Secret>(`-n a get secret sh.helm.release.v1.${name}.v1`);
  const release = JSON.parse(gunzipSync(Buffer.from(atob(data!.release!), 'base64')).toString());
  const manifest = `${release.manifest}---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: b}}\n`;
  return JSON.stringify({
    ...rest,
    metadata: {
      name: `sh.helm.release.v1.${name}.v${version}`,
      labels: { ...metadata?.labels, version: `${version}` },
    },
    data: { release: btoa(gzipSync(JSON.stringify({ ...release, manifest, version })).toString('base64')) },
  });
}

beforeAll(async () => {
  const image = await helmImage((await must(launcher, ['addon', 'images', 'helm'])).trim());
  await cluster.up('--masters', '1', '--workers', '1', '--addons', 'helm');
  await cluster.must('image', 'load', image);
  mkdirSync(join(work, 'chart/templates'), { recursive: true });
  writeFileSync(join(work, 'chart/Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 0.0.0\n');
  writeFileSync(join(work, 'chart/templates/all.yaml'), template);
  for (const version of ['1.0.0', '2.0.0'])
    await helm('package', join(work, 'chart'), '--version', version, '--destination', work);
  for (const name of ['a', 'b']) await cluster.kubectl(`create namespace ${name}`);
  await cluster.kubectl('-n a create rolebinding team --clusterrole edit --user team');
  await cluster.kubectl('-n b create configmap settings');
}, 600_000);

afterAll(async () => {
  await cluster.destroy();
  rmSync(work, { recursive: true, force: true });
}, 180_000);

test('a user with the edit role cannot change a revision, and the release upgrades and uninstalls with its hooks', async () => {
  await applyChart('shop', 'small');
  await expect.poll(() => ready('shop', 'status'), slowly).toBe('True');
  const refusal = /needs cluster-admin/;
  await expect(cluster.kubectl('-n a --as team replace -f -', await edited('shop'))).rejects.toThrow(refusal);
  await expect(cluster.kubectl('-n a --as team create -f -', await edited('shop', 2))).rejects.toThrow(refusal);
  await expect(helm('--kube-as-user', 'team', 'rollback', 'shop', '1')).rejects.toThrow(refusal);
  expect(await helm('--kube-as-user', 'team', 'history', 'shop')).toMatch(/deployed/);

  // Deletes the chart's admission policy, to simulate a chart that an earlier Trimast release installed.
  const policies = (await cluster.kubectl('get validatingadmissionpolicies -o name')).match(/.*helm-release.*/g)!;
  await cluster.kubectl(`delete ${policies.join(' ')} --wait=false`);
  await applyChart('shop', 'big');
  await expect.poll(() => state('shop'), slowly).toBe('2.0.0 big');
  await cluster.kubectl('-n kube-system delete helmchart shop --timeout=180s');
  expect(await cluster.kubectl('-n a get configmaps -o name')).toBe(
    'configmap/kube-root-ca.crt\nconfigmap/shop-farewell\n',
  );
  expect(await cluster.kubectl('get validatingadmissionpolicies -o name')).not.toMatch(/helm-release/);
}, 600_000);

test('a release is not upgraded if a revision from before its HelmChart lists an object that it does not own', async () => {
  await helm('install', 'early', archive('1.0.0'), '--set', 'size=small');
  await cluster.kubectl('-n a --as team replace -f -', await edited('early'));
  await applyChart('early', 'big');
  await expect.poll(() => ready('early', 'message'), slowly).toMatch(/b\/settings, which does not belong/);
  expect(await state('early')).toBe('1.0.0 small');
  await cluster.kubectl('-n b get configmap settings');
}, 600_000);

test('an adopted release stays at its version until the chart changes, and its namespace can be deleted', async () => {
  await helm('install', 'moved', archive('1.0.0'), '--set', 'size=small');
  const mark = { 'addons.trimast.io/adopt': 'true' };
  await applyChart('moved', 'small', mark);
  await expect.poll(() => ready('moved', 'status'), slowly).toBe('True');
  expect(await state('moved')).toBe('1.0.0 small');
  await applyChart('moved', 'big', mark);
  await expect.poll(() => state('moved'), slowly).toBe('2.0.0 big');
  await cluster.kubectl('delete namespace a --timeout=180s');
}, 600_000);
