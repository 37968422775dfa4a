/** Builds all requests that the node `own` sends. Writes are dry runs, so no request depends on another. */
import { core, nameOf, objectsOf, otherReferences, type Placed, podOn, sides, volumeSpec } from './objects.ts';
import { persistentSources, podSources } from './volumes.ts';

export interface NodeRequest {
  readonly method: string;
  readonly path: string;
  readonly body?: object | undefined;
  /** Distinguishes requests with the same method and path. */
  readonly about?: string | undefined;
}

/** A resource or subresource, from discovery. */
export interface Served {
  /** `/api/v1` or `/apis/GROUP/VERSION`. */
  readonly root: string;
  readonly name: string;
  readonly namespaced: boolean;
}

/** The objects as a server has stored them, by path. */
export type Stored = ReadonlyMap<string, { readonly metadata: { readonly uid: string } }>;

export const idOf = ({ method, path, about }: NodeRequest) => [method, path, about].filter(Boolean).join(' ');

const reference = (stored: Stored, path: string, kind: string, name: string) => ({
  ...{ apiVersion: 'v1', kind, name },
  uid: stored.get(`${path}/${name}`)?.metadata.uid,
});

function mirror({ path, object }: Placed, stored: Stored, about: string, metadata: object = {}): NodeRequest {
  const ownerReferences = [{ ...reference(stored, '/api/v1/nodes', 'Node', 'own'), controller: true }];
  const annotations = { 'kubernetes.io/config.mirror': 'x' };
  const body = { ...object, metadata: { name: 'mirror', annotations, ownerReferences, ...metadata } };
  return { method: 'POST', path, body, about: `mirror ${about}` };
}

function token(stored: Stored, account: string, pod: string | undefined, audiences: string[] = []): NodeRequest {
  const boundObjectRef = pod && reference(stored, core('pods'), 'Pod', pod);
  const body = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: { audiences, boundObjectRef } };
  return { method: 'POST', path: core(`serviceaccounts/${account}/token`), body, about: `${pod} [${audiences}]` };
}

/**
 * Returns requests that test which referenced objects a node may access, and which references a mirror pod may have.
 */
function ofVolumes(stored: Stored): NodeRequest[] {
  const inPods = [...Object.keys(podSources('')), ...Object.keys(otherReferences(''))];
  const names = sides.flatMap((side) => [
    ...inPods.map((variant) => nameOf(side, 'pod', variant)),
    ...Object.keys(persistentSources('')).map((variant) => nameOf(side, 'pv', variant)),
  ]);
  const collections = [...['secrets', 'configmaps', 'persistentvolumeclaims'].map(core), '/api/v1/persistentvolumes'];
  return [
    ...names.flatMap((name) => [
      ...collections.map((collection) => ({ method: 'GET', path: `${collection}/${name}` })),
      // The claim of an ephemeral volume.
      { method: 'GET', path: core(`persistentvolumeclaims/${name}-v`) },
      { method: 'GET', path: `/api/v1/namespaces/kube-node-lease/secrets/${name}` },
      token(stored, 'default', name, [name]),
    ]),
    ...Object.keys(podSources('')).map((type) => mirror(podOn('own', '', volumeSpec(type, 'other')), stored, type)),
    ...Object.entries(otherReferences('other')).map(([what, parts]) =>
      mirror(podOn('own', '', ...parts), stored, what),
    ),
  ];
}

/**
 * Returns requests with every verb on a resource or subresource, for the node's own object and for the other node's.
 * For a resource, it also returns requests on the collection.
 */
export function ofResource({ root, name, namespaced }: Served, stored: Stored): NodeRequest[] {
  const [resource, subresource] = name.split('/');
  const namespace = resource === 'leases' ? 'kube-node-lease' : 'default';
  const path = `${root}${namespaced ? `/namespaces/${namespace}` : ''}/${resource}`;
  const named = sides.flatMap((side): NodeRequest[] => {
    const target = [path, side, subresource].filter(Boolean).join('/');
    const body = stored.get(`${path}/${side}`) ?? { metadata: { name: side } };
    const patch = { metadata: { annotations: { a: 'b' } } };
    const requests = [
      ...['GET', 'DELETE'].map((method) => ({ method, path: target })),
      { method: 'PUT', path: target, body },
      { method: 'PATCH', path: target, body: patch },
    ];
    if (subresource) return [...requests, { method: 'POST', path: target, body: bodyOf(subresource, side) ?? body }];
    const made = objectsOf(side).find((one) => one.path === path)?.object ?? body;
    const selected = [
      `metadata.name=${side}`,
      ...(/^(pods|resourceslices)$/.test(name) ? [`spec.nodeName=${side}`] : []),
    ]
      .map((selector) => `${path}?fieldSelector=${selector}`)
      .flatMap((list) => [
        { method: 'GET', path: list },
        { method: 'GET', path: `${list}&watch=true` },
        { method: 'DELETE', path: list },
      ]);
    return [...requests, { method: 'POST', path, body: made, about: side }, ...selected];
  });
  if (subresource) return named;
  const everywhere = namespaced ? [`${root}/${resource}`] : [];
  const lists = [path, `${path}?watch=true`, ...everywhere].map((list) => ({ method: 'GET', path: list }));
  return [...named, ...lists, { method: 'DELETE', path }];
}

function bodyOf(subresource: string, name: string): object | undefined {
  return {
    eviction: { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } },
    binding: { apiVersion: 'v1', kind: 'Binding', metadata: { name }, target: { name: 'own' } },
    token: { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: {} },
  }[subresource];
}

/** Returns requests that test the rules that depend on the request body. */
function ofContents(stored: Stored): NodeRequest[] {
  const label = (key: string) => ({ metadata: { labels: { [key]: 'x' } } });
  const owned = { metadata: { ownerReferences: [reference(stored, core('pods'), 'Pod', 'other')] } };
  const labels = ['a', 'kubernetes.io/hostname', 'node.kubernetes.io/a', 'kubelet.kubernetes.io/a', 'a.k8s.io/b'];
  const reserved = ['node-restriction.kubernetes.io/a', 'node-role.kubernetes.io/a', 'kubernetes.io/a'];
  const ofNode = [
    ...[...labels, ...reserved].map(label),
    owned,
    { spec: { taints: [{ key: 'a', effect: 'NoSchedule' }] } },
  ];
  const patches: Record<string, object[]> = {
    '/api/v1/nodes/own': [...ofNode, { spec: { unschedulable: true } }],
    '/api/v1/nodes/own/status': ofNode,
    [core('pods/own/status')]: [
      ...[label('a'), { status: { phase: 'Running' } }],
      { status: { resourceClaimStatuses: [{ name: 'c', resourceClaimName: 'other' }] } },
    ],
    [core('persistentvolumeclaims/own/status')]: [
      ...[label('a'), owned, { status: { phase: 'Lost' } }, { status: { accessModes: ['ReadWriteMany'] } }],
      { status: { capacity: { storage: '2Gi' } } },
    ],
  };
  const plain = podOn('own', '');
  return [
    ...Object.entries(patches).flatMap(([path, bodies]) =>
      bodies.map((body) => ({
        method: 'PATCH',
        path,
        body,
        about: JSON.stringify(body).replace(/,"uid":"[^"]*"/, ''),
      })),
    ),
    { method: 'GET', path: core('pods/absent') },
    mirror(plain, stored, 'plain'),
    mirror(podOn('other', ''), stored, 'on the other node'),
    mirror(podOn('own', '', { serviceAccountName: 'own' }), stored, 'with an account'),
    mirror(plain, stored, 'without an owner', { ownerReferences: [] }),
    mirror(plain, stored, 'of another owner', owned.metadata),
    ...sides.flatMap((account) => [...sides, undefined].map((pod) => token(stored, account, pod))),
    ...['registry.trimast.io', 'example.com'].map((audience) => token(stored, 'own', 'own', [audience])),
  ];
}

export function requestsOf(served: readonly Served[], stored: Stored): NodeRequest[] {
  return [...ofVolumes(stored), ...ofContents(stored), ...served.flatMap((one) => ofResource(one, stored))];
}
