/** Tests the rules of Kubernetes' NodeRestriction, and those for Trimast's own kinds, with requests from node n1. */
import { beforeAll, describe, expect, test } from 'vitest';
import { logPipelineDefinition } from '../../api/log-pipelines/definition.ts';
import { logPipelines } from '../../api/log-pipelines/types.ts';
import { type GroupVersionResource, type KubernetesObject, resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { signingRequest, signingRequests } from '../testing/signing-request.ts';
import { createTestApi, namespace, nodeUser } from '../testing/test-api.ts';

let t: Awaited<ReturnType<typeof createTestApi>>;
let node: ApiClient;
const uids = new Map<string, string>();
const containers = [{ name: 'c', image: 'i' }];
const key = (name: string) => ({ namespace: 'default', name });
const of = (group: string, resource: string) => ({ group, version: 'v1', resource });

function object({ group, version }: GroupVersionResource, kind: string, metadata: object, rest: object = {}) {
  return { apiVersion: group ? `${group}/${version}` : version, kind, metadata, ...rest } as KubernetesObject;
}

async function add(resource: GroupVersionResource, kind: string, metadata: object, rest?: object, as = t.client) {
  const made = await as.create(resource, object(resource, kind, metadata, rest));
  uids.set(made.metadata!.name!, made.metadata!.uid!);
  return made;
}

beforeAll(async () => {
  t = await createTestApi({ policy: true });
  node = t.clientFor(nodeUser('n1'));
  await t.client.create(resources.namespaces, namespace('other'));
  await add(resources.nodes, 'Node', { name: 'n1' }, {}, node);
  await add(resources.nodes, 'Node', { name: 'n2' });
  const storage = { storage: '1Gi' };
  const accessModes = ['ReadWriteOnce'];
  const secrets = { controllerPublishSecretRef: key('controller'), nodeStageSecretRef: key('stage') };
  const csi = { driver: 'a.test', volumeHandle: 'h', controllerExpandSecretRef: key('expand'), ...secrets };
  const volume = { accessModes, capacity: storage, csi, claimRef: key('data') };
  await add(of('', 'persistentvolumes'), 'PersistentVolume', { name: 'pv' }, { spec: volume });
  const claim = { accessModes, volumeName: 'pv', resources: { requests: storage } };
  await add(resources.persistentVolumeClaims, 'PersistentVolumeClaim', key('data'), { spec: claim });
  for (const [name, audience] of Object.entries({ 'a.test': 'of-claim', 'b.test': 'inline', 'c.test': 'unused' }))
    await add(of('storage.k8s.io', 'csidrivers'), 'CSIDriver', { name }, { spec: { tokenRequests: [{ audience }] } });
  const volumes = [
    { name: 'a', persistentVolumeClaim: { claimName: 'data' } },
    { name: 'b', csi: { driver: 'b.test', nodePublishSecretRef: { name: 'publish' } } },
    { name: 'c', projected: { sources: [{ serviceAccountToken: { path: 't', audience: 'vault' } }] } },
  ];
  await add(resources.pods, 'Pod', key('mine'), { spec: { nodeName: 'n1', containers, volumes } });
  await add(resources.pods, 'Pod', key('theirs'), { spec: { nodeName: 'n2', containers } });
});

function mirrorPod(volume: object, metadata: object = {}, spec: object = {}) {
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Node', name: 'n1', uid: uids.get('n1'), controller: true }];
  const annotations = { 'kubernetes.io/config.mirror': 'x' };
  const all = { namespace: 'other', generateName: 'mirror-', annotations, ownerReferences, ...metadata };
  const volumes = [{ name: 'v', ...volume }];
  return add(resources.pods, 'Pod', all, { spec: { nodeName: 'n1', containers, volumes, ...spec } }, node);
}

test('a node creates only mirror pods that it owns and that reference no API objects', async () => {
  await mirrorPod({ hostPath: { path: '/x' } });
  await expect(mirrorPod({}, { namespace: 'default', annotations: {} })).rejects.toThrow('can only create mirror pods');
  await expect(mirrorPod({}, { ownerReferences: [] })).rejects.toThrow('owner reference set to itself');
  await expect(mirrorPod({}, {}, { nodeName: 'n2' })).rejects.toThrow('spec.nodeName set to itself');
  const secretRef = { name: 's' };
  for (const volume of [
    { csi: { driver: 'd', nodePublishSecretRef: secretRef } },
    { flexVolume: { driver: 'd', secretRef } },
    { cephfs: { monitors: ['m'], secretRef } },
    { rbd: { monitors: ['m'], image: 'i', secretRef } },
    { iscsi: { targetPortal: 'p', iqn: 'iqn.2001-04.com.example:a', lun: 0, secretRef } },
    { ephemeral: { volumeClaimTemplate: { spec: {} } } },
    { glusterfs: { endpoints: 'e', path: 'p' } },
  ])
    await expect(mirrorPod(volume), Object.keys(volume)[0]).rejects.toThrow(/not (create pods that )?reference/);
});

test('a node cannot change other nodes or their pods, the labels of its pods, or its own taints and reserved labels', async () => {
  const status = (name: string, patch: object) => node.patch(resources.pods, key(name), 'merge', patch, 'status');
  await status('mine', { status: { message: 'm' } });
  await expect(status('theirs', { status: { message: 'm' } })).rejects.toThrow('spec.nodeName set to itself');
  await expect(status('mine', { metadata: { labels: { a: 'b' } } })).rejects.toThrow('cannot update labels');
  await expect(node.delete(resources.pods, key('theirs'))).rejects.toThrow('can only delete pods');
  await expect(node.evict(key('theirs'))).rejects.toThrow('can only evict pods');
  const patch = (name: string, body: object) => node.patch(resources.nodes, { name }, 'merge', body);
  await patch('n1', { metadata: { labels: { 'topology.kubernetes.io/zone': 'a', disk: 'ssd' } } });
  await expect(patch('n2', {})).rejects.toThrow('not allowed to modify node "n2"');
  for (const label of ['node-role.kubernetes.io/x', 'a.node-restriction.kubernetes.io/x'])
    await expect(patch('n1', { metadata: { labels: { [label]: '' } } })).rejects.toThrow('modify labels');
  await expect(patch('n1', { spec: { taints: [{ key: 'k', effect: 'NoSchedule' }] } })).rejects.toThrow('taints');
});

test("a node can change only the expansion fields of a claim's status", async () => {
  const claims = resources.persistentVolumeClaims;
  const claim = await node.get<KubernetesObject>(claims, key('data'));
  const status = { ...(claim.status as object), capacity: { storage: '2Gi' }, allocatedResources: { storage: '2Gi' } };
  await node.update(claims, { ...claim, status }, 'status');
  for (const patch of [{ status: { phase: 'Lost' } }, { metadata: { labels: { a: 'b' } } }])
    await expect(node.patch(claims, key('data'), 'merge', patch, 'status')).rejects.toThrow('fields other than');
});

test('a node may read the Secrets of a volume that it uses, except those meant for the CSI controller', async () => {
  const reasonOf = (name: string) => node.get(resources.secrets, key(name)).catch(({ reason }) => reason);
  const reasons = await Promise.all(['stage', 'publish', 'controller', 'expand'].map(reasonOf));
  expect(reasons).toEqual(['NotFound', 'NotFound', 'Forbidden', 'Forbidden']);
});

describe('a token that a node requests', () => {
  function token(audiences: string[], bound: object = {}) {
    const boundObjectRef = { apiVersion: 'v1', kind: 'Pod', name: 'mine', uid: uids.get('mine'), ...bound };
    const request = object(
      of('authentication.k8s.io', ''),
      'TokenRequest',
      {},
      { spec: { audiences, boundObjectRef } },
    );
    const target = { resource: resources.serviceAccounts, subresource: 'token', ...key('default') };
    return t.api.requestToken({ user: nodeUser('n1') }, target, { object: request });
  }

  test('must be bound to a pod on that node', async () => {
    await token([]);
    await expect(token([], { kind: 'Node', name: 'n1' })).rejects.toThrow('not bound to a pod');
    await expect(token([], { uid: undefined })).rejects.toThrow('without a uid');
    await expect(token([], { uid: 'other' })).rejects.toThrow('does not match');
    await expect(token([], { name: 'theirs', uid: uids.get('theirs') })).rejects.toThrow('a different node');
  });

  test("must have at most one audience, which is the built-in registry's or is named by the pod, its CSI drivers or a Role", async () => {
    for (const audience of ['vault', 'of-claim', 'inline', 'registry.trimast.io']) await token([audience]);
    await expect(token(['vault', 'inline'])).rejects.toThrow('0 or 1 audiences');
    await expect(token(['unused'])).rejects.toThrow('not authorized to request tokens for audience "unused"');
    const rbac = 'rbac.authorization.k8s.io';
    const rules = [{ verbs: ['request-serviceaccounts-token-audience'], apiGroups: [''], resources: ['unused'] }];
    await add(of(rbac, 'roles'), 'Role', key('audience'), { rules });
    const roleRef = { apiGroup: rbac, kind: 'Role', name: 'audience' };
    const subjects = [{ kind: 'Group', name: 'system:nodes' }];
    await add(of(rbac, 'rolebindings'), 'RoleBinding', key('audience'), { roleRef, subjects });
    await token(['unused']);
  });
});

test("a node's certificate signing request cannot name another node, the API server, or a privileged group or user", async () => {
  const file = async (...what: Parameters<typeof signingRequest>) =>
    node.create(signingRequests, await signingRequest(...what));
  for (const signer of ['kubelet-serving', 'kube-apiserver-client-kubelet']) {
    await file(signer, 'O=system:nodes, CN=system:node:n1', 'n1');
    await expect(file(signer, 'O=system:nodes, CN=system:node:n2')).rejects.toThrow('CN=system:node:n1');
  }
  await expect(file('kubelet-serving', 'CN=system:node:n1', 'kubernetes.default.svc')).rejects.toThrow('not allowed');
  await file('kube-apiserver-client', 'O=developers, CN=alice');
  for (const group of ['system:masters', 'trimast:masters', 'trimast:etcd-clients', 'trimast:load-balancers'])
    await expect(file('kube-apiserver-client', `O=a, O=${group}, CN=x`)).rejects.toThrow(
      `${group} group is not allowed`,
    );
  await expect(file('kube-apiserver-client', 'CN=trimast:master:m1')).rejects.toThrow('not allowed');
});

test('a node may read only the LogPipelines that it runs, and may change only its own entries in their status', async () => {
  const definitions = of('apiextensions.k8s.io', 'customresourcedefinitions');
  const name = logPipelineDefinition.metadata!.name!;
  const acceptedNames = logPipelineDefinition.spec.names;
  const conditions = ['NamesAccepted', 'Established'].map((type) => ({ type, status: 'True' }));
  await t.client
    .create(definitions, logPipelineDefinition as never)
    .catch((error) => expect(error.reason).toBe('AlreadyExists'));
  await t.client.patch(definitions, { name }, 'merge', { status: { acceptedNames, conditions } }, 'status');
  const create = (name: string) =>
    add(logPipelines, 'LogPipeline', { namespace: name, name: 'p' }, { spec: { output: { type: 'stdout' } } });
  await Promise.all(['default', 'other', 'kube-system'].map(create));
  // The node has a mirror pod in the namespace "other", but a mirror pod grants no access.
  await expect(node.get(logPipelines, { namespace: 'other', name: 'p' })).rejects.toThrow('no relationship');
  await node.get(logPipelines, { namespace: 'kube-system', name: 'p' });
  const write = async (as: ApiClient, status: object) =>
    as.update(logPipelines, { ...(await as.get(logPipelines, key('p'))), status }, 'status');
  const time = '2026-01-01T00:00:00Z';
  const problem = (name: string) => ({ node: name, message: 'm', since: time });
  const drops = (name: string, events: number) => ({ node: name, events, reason: 'r', time });
  const before = { problems: [problem('n2')], dropped: drops('n2', 5) };
  await write(t.client, before);
  for (const problems of [[], [problem('n1')], [problem('n2'), problem('n3')]])
    await expect(write(node, { ...before, problems })).rejects.toThrow('problems of other nodes');
  for (const dropped of [undefined, drops('n1', 1), drops('n2', 9)])
    await expect(write(node, { ...before, dropped })).rejects.toThrow('its own dropped events');
  await write(node, { problems: [problem('n2'), problem('n1')], dropped: drops('n1', 6) });
  const withShare = (name: string) => ({
    ...before,
    dropped: { ...drops('n1', 7), nodes: [{ node: name, events: 2 }] },
  });
  await expect(write(node, withShare('n2'))).rejects.toThrow('its own dropped events');
  await write(node, withShare('n1'));
});
