/**
 * Finds the API objects that a pod references. The dispatcher sends the referenced Secrets and ConfigMaps to the pod's
 * node, and the node authorizer lets that node read them. Admission refuses a node's mirror pod that references any
 * object.
 */
import type { Container, Pod, PodSpec, Volume, VolumeProjection } from '../generated/types/core-v1.ts';

export const mirrorAnnotation = 'kubernetes.io/config.mirror';

/**
 * Whether the pod is a mirror pod. A node creates its mirror pods itself, so they grant it no access to other objects.
 */
export function isMirrorPod({ metadata }: Pick<Pod, 'metadata'>): boolean {
  return metadata?.annotations?.[mirrorAnnotation] !== undefined;
}

type Name = string | undefined;

interface SourceRule<Source> {
  readonly secret?: (source: Source) => Name;
  readonly configMap?: (source: Source) => Name;
  /** The API resource that the source always references, worded as in the Kubernetes error. */
  readonly needs?: string;
}

/** Maps each source in the schema to its rule. The type makes a missing rule a compile error. */
type SourceRules<Sources> = { readonly [Type in keyof Sources]-?: SourceRule<NonNullable<Sources[Type]>> };

const secretRef = { secret: (source: { secretRef?: { name?: Name } | undefined }) => source.secretRef?.name };

const volumeRules: SourceRules<Omit<Volume, 'name'>> = {
  awsElasticBlockStore: {},
  azureDisk: {},
  azureFile: { secret: ({ secretName }) => secretName, needs: 'secrets (via azureFile volumes)' },
  cephfs: secretRef,
  cinder: secretRef,
  configMap: { configMap: ({ name }) => name, needs: 'configmaps (via configmap volumes)' },
  csi: { secret: ({ nodePublishSecretRef }) => nodePublishSecretRef?.name, needs: 'csidrivers (via CSI volumes)' },
  downwardAPI: {},
  emptyDir: {},
  ephemeral: { needs: 'persistentvolumeclaims (via ephemeral volumes)' },
  fc: {},
  flexVolume: secretRef,
  flocker: {},
  gcePersistentDisk: {},
  gitRepo: {},
  glusterfs: { needs: 'endpoints (via glusterFS volumes)' },
  hostPath: {},
  image: {},
  iscsi: secretRef,
  nfs: {},
  persistentVolumeClaim: { needs: 'persistentvolumeclaims' },
  photonPersistentDisk: {},
  portworxVolume: {},
  projected: {},
  quobyte: {},
  rbd: secretRef,
  scaleIO: secretRef,
  secret: { secret: ({ secretName }) => secretName, needs: 'secrets (via secret volumes)' },
  storageos: secretRef,
  vsphereVolume: {},
};

const projectionRules: SourceRules<VolumeProjection> = {
  clusterTrustBundle: { needs: 'clustertrustbundles' },
  configMap: { configMap: ({ name }) => name, needs: 'configmaps (via projected volumes)' },
  downwardAPI: {},
  podCertificate: { needs: 'podcertificates' },
  secret: { secret: ({ name }) => name, needs: 'secrets (via projected volumes)' },
  serviceAccountToken: { needs: 'serviceaccounts (via projected volumes)' },
};

const unknownRule: SourceRule<unknown> = { needs: 'a volume of an unknown type' };

/** Calls `visit` for every volume source and every source of a projected volume. */
function visitSources(spec: PodSpec, visit: (rule: SourceRule<unknown>, source: unknown) => void): void {
  const visitAll = (sources: object, rules: object) => {
    for (const [type, source] of Object.entries(sources)) {
      if (type === 'name' || source === undefined || source === null) continue;
      visit(Object.hasOwn(rules, type) ? (rules as Record<string, SourceRule<unknown>>)[type]! : unknownRule, source);
    }
  };
  for (const volume of spec.volumes ?? []) {
    visitAll(volume, volumeRules);
    for (const projection of volume.projected?.sources ?? []) visitAll(projection, projectionRules);
  }
}

export interface ReferencedNames {
  readonly secrets: ReadonlySet<string>;
  readonly configmaps: ReadonlySet<string>;
}

/**
 * Returns the names of the Secrets and ConfigMaps that the pod references in its namespace, whether or not they exist.
 */
export function referencedNamesOf({ spec }: Pick<Pod, 'spec'>): ReferencedNames {
  const found = { secrets: new Set<string>(), configmaps: new Set<string>() };
  if (!spec) return found;
  const add = (secret: Name, configMap?: Name) => {
    if (secret) found.secrets.add(secret);
    if (configMap) found.configmaps.add(configMap);
  };
  for (const { name } of spec.imagePullSecrets ?? []) add(name);
  visitSources(spec, (rule, source) => add(rule.secret?.(source), rule.configMap?.(source)));
  const containers: Pick<Container, 'env' | 'envFrom'>[] = [
    ...(spec.initContainers ?? []),
    ...(spec.containers ?? []),
    ...(spec.ephemeralContainers ?? []),
  ];
  for (const { env = [], envFrom = [] } of containers) {
    for (const { valueFrom } of env) add(valueFrom?.secretKeyRef?.name, valueFrom?.configMapKeyRef?.name);
    for (const source of envFrom) add(source.secretRef?.name, source.configMapRef?.name);
  }
  return found;
}

/**
 * Returns one API resource that the pod references, worded for the error about mirror pods. Returns undefined if it
 * references none that is forbidden to a mirror pod.
 */
export function apiReferenceOf({ spec }: Pick<Pod, 'spec'>): string | undefined {
  if (!spec) return undefined;
  if (spec.serviceAccountName) return 'serviceaccounts';
  const { secrets, configmaps } = referencedNamesOf({ spec });
  if (secrets.size > 0) return 'secrets';
  if (configmaps.size > 0) return 'configmaps';
  if ((spec.resourceClaims?.length ?? 0) > 0) return 'resourceclaims';
  let found: string | undefined;
  visitSources(spec, ({ needs }) => {
    found ??= needs;
  });
  return found;
}
