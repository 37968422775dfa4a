/**
 * Tests the registry's isolation between users and namespaces: admission, pods that keep an image in use, tokens, and
 * direct API writes.
 */
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../api/generated/types/core-v1.ts';
import { Seal } from '../apiserver/dashboard/seal.ts';
import { userCertificate } from '../pki/identities.ts';
import { imageMetadata } from '../registry/catalog/catalog.ts';
import { startTestRegistry } from './testing/registry.ts';
import { digestOf, imageTools, type TestRegistry } from './testing/registry-images.ts';

let cluster: TestRegistry;
const { must, pushBlob, pushManifest, pushImage } = imageTools(() => cluster);
const rbac = '/apis/rbac.authorization.k8s.io/v1';
const admission = '/apis/admissionregistration.k8s.io/v1';
const asEve = { as: 'eve' };

const roleRef = (name: string) => ({ apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name });

beforeAll(async () => {
  cluster = await startTestRegistry(1);
  const rules = [
    { apiGroups: [''], resources: ['namespaces'], verbs: ['create'] },
    {
      apiGroups: ['registry.trimast.io'],
      resources: ['images'],
      resourceNames: ['app'],
      verbs: ['get', 'create', 'delete'],
    },
  ];
  await must('POST', `${rbac}/clusterroles`, { body: { metadata: { name: 'pusher' }, rules } });
  const subjects = [{ kind: 'User', name: 'eve' }];
  await must('POST', `${rbac}/clusterrolebindings`, {
    body: { metadata: { name: 'pusher' }, roleRef: roleRef('pusher'), subjects },
  });
});
afterAll(() => cluster.stop());

/** Forbids only the user eve to perform an operation in or on the namespace `name`. */
async function forbid(name: string, resource: string, operation: string): Promise<void> {
  const resourceRules = [{ apiGroups: ['*'], apiVersions: ['*'], operations: [operation], resources: [resource] }];
  const where = resource === 'namespaces' ? 'request.name' : 'request.namespace';
  const validations = [
    { expression: `request.userInfo.username != 'eve' || ${where} != '${name}'`, message: 'not eve' },
  ];
  const metadata = { name };
  await must('POST', `${admission}/validatingadmissionpolicies`, {
    body: { metadata, spec: { matchConstraints: { resourceRules }, validations } },
  });
  await must('POST', `${admission}/validatingadmissionpolicybindings`, {
    body: { metadata, spec: { policyName: name, validationActions: ['Deny'] } },
  });
}

async function pushAsEve(repository: string): Promise<string> {
  return pushManifest(repository, '1', { config: await pushBlob(repository, 'eve', asEve) }, asEve);
}

async function accountToken(namespace: string, name: string): Promise<string> {
  const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`;
  await must('POST', accounts, { body: { metadata: { name } } });
  return (await must('POST', `${accounts}/${name}/token`, { body: { spec: {} } })).body.status.token;
}

test('permission on a single repository is enough to push to it and delete from it', async () => {
  await must('DELETE', `/v2/allowed/app/manifests/${await pushAsEve('allowed/app')}`, asEve);
});

test.each(['namespaces', 'imageblobs', 'images', 'imagetags'])(
  "an admission policy that forbids a user to create %s blocks that user's push",
  async (resource) => {
    const namespace = `no-${resource}`;
    await forbid(namespace, resource, 'CREATE');
    await expect(pushAsEve(`${namespace}/app`)).rejects.toThrow('not eve');
    await pushImage(`${namespace}/app`, '1', 'admin');
  },
);

test("the tags are kept when an admission policy refuses the image's deletion", async () => {
  const digest = await pushAsEve('no-delete/app');
  await forbid('no-delete', 'images', 'DELETE');
  expect((await cluster.call('DELETE', `/v2/no-delete/app/manifests/${digest}`, asEve)).text).toContain('not eve');
  await must('GET', '/v2/no-delete/app/manifests/1');
});

test("a pod of another namespace blocks an image's deletion only if the pod may pull the image, and is named only to users who may see the pod", async () => {
  const image = '10.0.0.1:6443/held/app:1';
  const digest = await pushImage('held/app', '1', 'held');
  const deleteWith = async (spec: object, imageID = '', options = {}) => {
    await pushImage('held/app', '1', 'held');
    const status = { containerStatuses: [{ imageID }] };
    const pod = {
      metadata: { namespace: 'default', name: 'web' },
      spec: { containers: [{ name: 'a', image }], ...spec },
      status,
    };
    cluster.pods.splice(0, 1, pod as Pod);
    const answer = await cluster.call('DELETE', '/v2/held/app/manifests/1', options);
    return answer.status === 202 ? 'deleted' : answer.text;
  };
  const withSecret = async (name: string, password: string) => {
    const stringData = {
      '.dockerconfigjson': JSON.stringify({ auths: { '10.0.0.1:6443': { username: 'a', password } } }),
    };
    await must('POST', '/api/v1/namespaces/default/secrets', {
      body: { metadata: { name }, type: 'kubernetes.io/dockerconfigjson', stringData },
    });
    return { imagePullSecrets: [{ name: 'missing' }, { name }] };
  };
  expect(await deleteWith({})).toBe('deleted');
  expect(await deleteWith(await withSecret('wrong', 'nonsense'))).toBe('deleted');
  expect(await deleteWith({}, `other.example/held/app@${digestOf('other')}`)).toBe('deleted');
  expect(await deleteWith({}, `10.0.0.1:6443/held/app@${digest}`)).toContain('pod default/web');
  expect(await deleteWith(await withSecret('right', await accountToken('held', 'robot')))).toContain('pod default/web');
  const subjects = [{ kind: 'ServiceAccount', namespace: 'default', name: 'guest' }];
  await must('POST', `${rbac}/namespaces/held/rolebindings`, {
    body: { metadata: { name: 'guest' }, roleRef: roleRef('registry.trimast.io:view'), subjects },
  });
  expect(await deleteWith({ serviceAccountName: 'guest' }, '', asEve)).toContain('a pod of another namespace uses');
});

test('a token expires with the certificate for which it was issued', async () => {
  await cluster.pki.ensure('brief', { ...userCertificate('brief', []), days: 1 });
  const endsMs = Date.parse(new X509Certificate(readFileSync(cluster.pki.files('brief').certFile)).validTo);
  const { token, expires_in } = (await must('GET', `/v2/token?seconds=${90 * 86_400}`, { as: 'brief' })).body;
  expect(expires_in).toBeLessThanOrEqual(86_400);
  const seal = new Seal(createPrivateKey(readFileSync(cluster.pki.serviceAccountKeyFile)));
  expect(seal.open('registry', token)).toMatchObject({ endsMs });
});

test('a token, even a renewed one, becomes invalid when its service account is deleted', async () => {
  const bearer = (token: string) => ({ as: 'none', headers: { authorization: `Bearer ${token}` } });
  const first = (await must('GET', '/v2/token', bearer(await accountToken('default', 'brief')))).body.token;
  const second = (await must('GET', '/v2/token', bearer(first))).body.token;
  await must('GET', '/v2/', bearer(second));
  await must('DELETE', '/api/v1/namespaces/default/serviceaccounts/brief');
  for (const token of [first, second]) expect((await cluster.call('GET', '/v2/', bearer(token))).status).toBe(401);
});

function imageObject(fields: object = {}) {
  const content = JSON.stringify({ schemaVersion: 2, mediaType: 'application/x+json', ...fields });
  const digest = digestOf(content);
  const manifest = gzipSync(content).toString('base64');
  const spec = { repository: 'app', digest, mediaType: 'application/x+json', sizeBytes: content.length, manifest };
  return {
    apiVersion: 'registry.trimast.io/v1',
    kind: 'Image',
    metadata: imageMetadata('app', digest, undefined),
    spec,
  };
}

const createImage = (body: object) =>
  cluster.call('POST', '/apis/registry.trimast.io/v1/namespaces/default/images?dryRun=All', { body });

test.each([
  ['spec.digest', { digest: digestOf('other') }],
  ['spec.digest', { digest: 'any' }],
  ['spec.sizeBytes', { sizeBytes: 1 }],
  ['spec.manifest', { mediaType: 'text/html' }],
  ['spec.manifest', { manifest: 'AAAA' }],
  ['spec.blobs', { blobs: [digestOf('other')] }],
  ['metadata.name', { repository: 'other' }],
])('an Image that is written through the API is refused for an invalid %s: %j', async (field, change) => {
  const image = imageObject();
  expect((await createImage(image)).status).toBe(201);
  const refused = await createImage({ ...image, spec: { ...image.spec, ...change } });
  expect(refused.status).toBe(422);
  expect(refused.text).toContain(field);
});

test('a manifest of type text/html is refused, and responses carry nosniff and a sandbox policy', async () => {
  const headers = { 'content-type': 'text/html' };
  expect((await cluster.call('PUT', '/v2/allowed/page/manifests/1', { headers, body: '{}' })).status).toBe(400);
  expect((await must('GET', '/v2/')).headers).toMatchObject({
    'x-content-type-options': 'nosniff',
    'content-security-policy': expect.stringContaining('sandbox'),
  });
});

test("a node cannot delete another node's blobs", async () => {
  const path = `/registry/blobs/sha256:${createHash('sha256').digest('hex')}?x=/pin`;
  const target = { host: '127.0.0.1', port: cluster.nodes[0]!.port, method: 'DELETE', path, agent: false };
  const status = await new Promise((resolve, reject) => {
    request({ ...target, ...cluster.tlsOf('node1') }, (response) => resolve(response.resume().statusCode))
      .on('error', reject)
      .end();
  });
  expect(status).toBe(403);
});
