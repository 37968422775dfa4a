/**
 * The test objects in both servers. Each exists twice: `own…` belongs to the node `own`, and `other…` to the node
 * `other`.
 */
import { persistentSources, podSources, typeOf } from './volumes.ts';

export const sides = ['own', 'other'] as const;

export interface Placed {
  /** The path of the object's collection. */
  readonly path: string;
  readonly object: { readonly metadata: { readonly name: string }; readonly [field: string]: unknown };
}

export const core = (resource: string) => `/api/v1/namespaces/default/${resource}`;
export const nameOf = (side: string, place: 'pod' | 'pv', variant: string) =>
  `${side}-${place}-${variant}`.toLowerCase();

export function placed(path: string, kind: string, name: string, fields: object = {}): Placed {
  const apiVersion = /^\/apis\/([^/]+\/[^/]+)/.exec(path)?.[1] ?? 'v1';
  return { path, object: { apiVersion, kind, ...fields, metadata: { name } } };
}

export function podOn(node: string, name: string, spec: object = {}, container: object = {}): Placed {
  const containers = [{ name: 'main', image: 'example.com/i:1', ...container }];
  return placed(core('pods'), 'Pod', name, { spec: { nodeName: node, containers, ...spec } });
}

export function volumeSpec(variant: string, name: string): object {
  return { volumes: [{ name: 'v', [typeOf(variant)]: podSources(name)[variant] }] };
}

/** Returns fragments of a pod spec and its container that reference objects other than through a volume. */
export function otherReferences(name: string): Record<string, [spec: object, container?: object]> {
  const env = (valueFrom: object) => ({ env: [{ name: 'A', valueFrom }] });
  return {
    pull: [{ imagePullSecrets: [{ name }] }],
    secretKey: [{}, env({ secretKeyRef: { name, key: 'k' } })],
    configMapKey: [{}, env({ configMapKeyRef: { name, key: 'k' } })],
    secretEnv: [{}, { envFrom: [{ secretRef: { name } }] }],
    configMapEnv: [{}, { envFrom: [{ configMapRef: { name } }] }],
    init: [{ initContainers: [{ name: 'init', image: 'i', envFrom: [{ secretRef: { name } }] }] }],
    resourceClaim: [{ resourceClaims: [{ name: 'c', resourceClaimName: name }] }],
  };
}

function persistent(node: string, name: string, source: object): Placed[] {
  const accessModes = ['ReadWriteOnce'];
  const storage = { storage: '1Gi' };
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
  const volume = { accessModes, capacity: storage, claimRef: { namespace: 'default', name }, nodeAffinity, ...source };
  const claim = { accessModes, resources: { requests: storage }, volumeName: name };
  return [
    placed('/api/v1/persistentvolumes', 'PersistentVolume', name, { spec: volume }),
    placed(core('persistentvolumeclaims'), 'PersistentVolumeClaim', name, { spec: claim }),
  ];
}

/**
 * Returns the Node `name` and objects of other kinds that belong to it and have the same name, such as its Lease, a
 * pod, and the pod's Secret.
 */
function namesakes(name: string): Placed[] {
  const [storage, resource] = ['/apis/storage.k8s.io/v1', '/apis/resource.k8s.io/v1'];
  const attachment = { attacher: 'example.com', nodeName: name, source: { persistentVolumeName: name } };
  const slice = { driver: 'example.com', nodeName: name, pool: { name, generation: 1, resourceSliceCount: 1 } };
  const volumes = Object.entries(podSources(name))
    .filter(([type]) => ['secret', 'configMap', 'persistentVolumeClaim'].includes(type))
    .map(([type, source]) => ({ name: type.toLowerCase(), [type]: source }));
  return [
    placed('/api/v1/nodes', 'Node', name),
    placed(core('serviceaccounts'), 'ServiceAccount', name),
    placed(core('secrets'), 'Secret', name),
    placed(core('configmaps'), 'ConfigMap', name),
    placed('/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases', 'Lease', name),
    placed(`${storage}/csinodes`, 'CSINode', name, { spec: { drivers: [] } }),
    placed(`${storage}/volumeattachments`, 'VolumeAttachment', name, { spec: attachment }),
    placed(`${resource}/resourceslices`, 'ResourceSlice', name, { spec: slice }),
    placed(`${resource}/namespaces/default/resourceclaims`, 'ResourceClaim', name, { spec: { devices: {} } }),
    ...persistent(name, name, { csi: { driver: 'example.com', volumeHandle: name } }),
    podOn(name, name, { serviceAccountName: name, volumes, ...otherReferences(name).resourceClaim![0] }),
  ];
}

export function objectsOf(side: string): Placed[] {
  const objects = namesakes(side);
  for (const variant of Object.keys(podSources(''))) {
    const name = nameOf(side, 'pod', variant);
    objects.push(podOn(side, name, volumeSpec(variant, name)));
  }
  for (const variant of Object.keys(otherReferences(''))) {
    const name = nameOf(side, 'pod', variant);
    objects.push(podOn(side, name, ...otherReferences(name)[variant]!));
  }
  for (const variant of Object.keys(persistentSources(''))) {
    const name = nameOf(side, 'pv', variant);
    objects.push(...persistent(side, name, { [typeOf(variant)]: persistentSources(name)[variant] }));
    objects.push(podOn(side, name, volumeSpec('persistentVolumeClaim', name)));
  }
  return objects;
}
