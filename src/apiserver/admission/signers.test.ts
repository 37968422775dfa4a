/** Tests which users may request pod certificates, sign them, and attest trust bundles. */
import { beforeAll, expect, test } from 'vitest';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { createCa } from '../../pki/certificate-authority.ts';
import { signingRequest } from '../testing/signing-request.ts';
import { createTestApi, grant, nodeUser } from '../testing/test-api.ts';

const group = 'certificates.k8s.io';
const requests = { group, version: 'v1', resource: 'podcertificaterequests' };
const bundles = { group, version: 'v1', resource: 'clustertrustbundles' };
const key = (name: string) => ({ namespace: 'default', name });
let t: Awaited<ReturnType<typeof createTestApi>>;
let spec: Record<string, string | undefined>;
let otherPod: typeof spec;

beforeAll(async () => {
  t = await createTestApi({ policy: true });
  const node = await t.client.create<KubernetesObject>(resources.nodes, { metadata: { name: 'n1' } });
  const podCertificate = { signerName: 'a.test/pods', keyType: 'ED25519', credentialBundlePath: 'c' };
  const volumes = [{ name: 'v', projected: { sources: [{ podCertificate }] } }];
  const addPod = async (podName: string, nodeName: string) => {
    const pod = { metadata: key(podName), spec: { nodeName, volumes, containers: [{ name: 'c', image: 'i' }] } };
    return { podName, podUID: (await t.client.create<KubernetesObject>(resources.pods, pod)).metadata?.uid };
  };
  otherPod = await addPod('theirs', 'n2');
  const { request } = (await signingRequest('', 'CN=stub')).spec as { request: string };
  spec = {
    ...(await addPod('mine', 'n1')),
    signerName: 'a.test/pods',
    nodeName: 'n1',
    nodeUID: node.metadata?.uid,
    serviceAccountName: 'default',
    serviceAccountUID: (await t.client.get(resources.serviceAccounts, key('default'))).metadata?.uid,
    stubPKCS10Request: atob(request).replace(/-----[A-Z ]+-----|\s/g, ''),
  };
});

function request(name: string, changed: object = {}) {
  const object = { metadata: key(name), spec: { ...spec, ...changed } };
  return t.clientFor(nodeUser('n1')).create<KubernetesObject>(requests, object);
}

test.each<[changed: () => object, reason: string, message: string]>([
  [() => ({ nodeName: 'n2' }), 'Forbidden', 'not the requesting node "n1"'],
  [() => otherPod, 'Forbidden', 'is not running on node "n1"'],
  [() => ({ serviceAccountName: 'admin' }), 'Forbidden', 'differs from running pod ("default")'],
  [() => ({ signerName: 'b.test/pods' }), 'Forbidden', 'does not mount a podCertificate projected volume'],
  [() => ({ podName: 'gone' }), 'InternalError', 'pods "gone"'],
  [() => ({ podUID: 'x' }), 'InternalError', 'pods "mine"'],
  [() => ({ nodeUID: 'x' }), 'InternalError', 'nodes "n1"'],
  [() => ({ serviceAccountUID: 'x' }), 'InternalError', 'serviceaccounts "default"'],
])(
  "a node's PodCertificateRequest that does not match its pod is rejected (case %#)",
  async (changed, reason, message) => {
    await expect(request('wrong', changed())).rejects.toMatchObject({
      reason,
      message: expect.stringContaining(message),
    });
  },
);

test('a role can grant a node a signer that the pod does not name', async () => {
  const verbs = ['request-serviceaccounts-podcertificate-signer'];
  await grant(t.client, 'system:node:n1', { verbs, apiGroups: [group], resources: ['c.test:pods'] });
  await request('granted', { signerName: 'c.test/pods' });
});

test('a node may read only its own PodCertificateRequests, and may not delete them or change their status', async () => {
  await request('read');
  const [own, other] = [t.clientFor(nodeUser('n1')), t.clientFor(nodeUser('n2'))];
  await own.get(requests, key('read'));
  await own.list(requests, { fieldSelector: 'spec.nodeName=n1' });
  await own.list(bundles);
  await expect(other.get(requests, key('read'))).rejects.toThrow('no relationship');
  await expect(other.list(requests, { fieldSelector: 'spec.nodeName=n1' })).rejects.toThrow('nodeName field selector');
  await expect(own.delete(requests, key('read'))).rejects.toThrow('nodes may not delete');
  await expect(own.patch(requests, key('read'), 'merge', {}, 'status')).rejects.toThrow('status subresource');
});

test('updating the status of a PodCertificateRequest needs the `sign` verb for its signer', async () => {
  await request('answer');
  const signer = await grant(t.client, 'signer', { verbs: ['patch'], apiGroups: [group], resources: ['*'] });
  const denied = {
    type: 'Denied',
    status: 'True',
    reason: 'No',
    message: '',
    lastTransitionTime: '2026-01-01T00:00:00Z',
  };
  const deny = () =>
    t.clientFor(signer).patch(requests, key('answer'), 'merge', { status: { conditions: [denied] } }, 'status');
  const signers = { verbs: ['sign'], apiGroups: [group], resources: ['signers'] };
  await grant(t.client, 'signer', { ...signers, resourceNames: ['b.test/*'] });
  await expect(deny()).rejects.toThrow('User "signer" is not permitted to "sign" for signer "a.test/pods"');
  await grant(t.client, 'signer', { ...signers, resourceNames: ['a.test/*'] });
  await deny();
});

test("writing a signer's trust bundle needs `attest`, also for a change of labels but not for a change of finalizers", async () => {
  const trustBundle = (await createCa('test')).certificatePem;
  const user = await grant(t.client, 'bob', { verbs: ['*'], apiGroups: [group], resources: [bundles.resource] });
  const client = t.clientFor(user);
  const create = (name: string, signerName?: string, as = client) =>
    as.create<KubernetesObject>(bundles, { metadata: { name }, spec: { signerName, trustBundle } });
  const patch = (metadata: object) => client.patch(bundles, { name: 'a.test:pods:1' }, 'merge', { metadata });
  await create('unsigned');
  await expect(create('a.test:pods:1', 'a.test/pods')).rejects.toThrow('not permitted to attest');
  await create('a.test:pods:1', 'a.test/pods', t.client);
  await patch({ finalizers: ['a.test/keep'] });
  await expect(patch({ labels: { live: 'true' } })).rejects.toThrow('not permitted to attest');
  const resourceNames = ['a.test/pods'];
  await grant(t.client, 'bob', { verbs: ['attest'], apiGroups: [group], resources: ['signers'], resourceNames });
  await patch({ labels: { live: 'true' } });
});
