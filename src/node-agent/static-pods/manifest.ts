/**
 * Builds a static pod from a manifest file, as kubelet does: the node's name is appended to the pod's name, the UID
 * defaults to a hash of the content, and annotations mark the source. A static pod runs without the API, so it must not
 * refer to API objects. Pure.
 */
import { createHash } from 'node:crypto';
import { canonicalJson } from '../../api/canonical-json.ts';
import { parseYaml } from '../../api/codec/yaml.ts';
import type { Container, Pod, PodSpec, Toleration, Volume } from '../../api/generated/types/core-v1.ts';
import { podStrategy } from '../../api/kinds/pod/strategy.ts';
import { dns1123Label, dns1123Subdomain } from '../../api/meta/names.ts';
import { decodeBySchema } from '../../api/schema/decode.ts';
import { builtInSchemas } from '../../api/schema/schema.ts';
import type { KubernetesObject } from '../../api/types.ts';
import type { WantedPod } from '../pod/types.ts';
import { configAnnotations } from './annotations.ts';

const POD_TYPE = 'io.k8s.api.core.v1.Pod';

/** Returns the static pod that the text describes. @throws Error that says what is wrong with the text. */
export function podOfManifest(text: string, file: string, nodeName: string): WantedPod {
  const { value } = parseYaml(text);
  const { apiVersion, kind } = (value ?? {}) as Pod;
  if (apiVersion !== 'v1' || kind !== 'Pod')
    throw new Error('the file is not a pod manifest: it needs apiVersion v1 and kind Pod');
  const pod = decodeBySchema(builtInSchemas(), POD_TYPE, value).value as Pod;
  const { metadata, spec } = pod;
  if (!metadata?.name) throw new Error('the pod has no name: set metadata.name');
  if (!spec) throw new Error('the pod has no spec');
  const uid = metadata.uid || contentHash(pod, file, nodeName);
  const complete: WantedPod = {
    ...pod,
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      ...metadata,
      name: `${metadata.name}-${nodeName.toLowerCase()}`,
      namespace: metadata.namespace || 'default',
      uid,
      annotations: {
        ...metadata.annotations,
        [configAnnotations.source]: 'file',
        [configAnnotations.hash]: uid,
      },
    },
    spec: { ...spec, nodeName, tolerations: withNoExecute(spec.tolerations) },
    status: { phase: 'Pending' },
  };
  podStrategy.setDefaults?.(complete as unknown as KubernetesObject);
  check(complete);
  return complete;
}

function contentHash(pod: Pod, file: string, nodeName: string): string {
  const content = `${canonicalJson(pod)}\nhost:${nodeName}\nfile:${file}`;
  return createHash('sha256').update(content).digest('hex').slice(0, 32);
}

/** Static pods tolerate all NoExecute taints, so that node problems do not evict them. */
function withNoExecute(tolerations: readonly Toleration[] = []): Toleration[] {
  const all = { operator: 'Exists', effect: 'NoExecute' };
  const has = tolerations.some(({ key, operator, effect }) => !key && operator === 'Exists' && effect === 'NoExecute');
  return has ? [...tolerations] : [...tolerations, all];
}

function check(pod: WantedPod): void {
  const { name, namespace } = pod.metadata;
  const wrongName = dns1123Subdomain(name) ?? dns1123Label(namespace);
  if (wrongName) throw new Error(`${namespace}/${name}: ${wrongName}`);
  const object = pod as unknown as KubernetesObject;
  const errors = [...(podStrategy.validate?.(object) ?? []), ...(podStrategy.validateCreate?.(object) ?? [])];
  if (errors.length > 0) throw new Error(errors.map(({ field, message }) => `${field}: ${message}`).join('; '));
  const reference = apiReference(pod.spec);
  if (reference) throw new Error(`static pods may not reference ${reference}`);
}

/** Returns the kind of API object that the pod refers to, if any. Such objects are unavailable without a master. */
function apiReference(spec: PodSpec): string | undefined {
  if (spec.serviceAccountName) return 'serviceaccounts';
  const containers: Container[] = [...(spec.initContainers ?? []), ...spec.containers];
  const env = containers.flatMap((container) => container.env ?? []);
  const envFrom = containers.flatMap((container) => container.envFrom ?? []);
  if (
    (spec.imagePullSecrets?.length ?? 0) > 0 ||
    env.some(({ valueFrom }) => valueFrom?.secretKeyRef) ||
    envFrom.some(({ secretRef }) => secretRef)
  )
    return 'secrets';
  if (env.some(({ valueFrom }) => valueFrom?.configMapKeyRef) || envFrom.some(({ configMapRef }) => configMapRef))
    return 'configmaps';
  if ((spec.resourceClaims?.length ?? 0) > 0) return 'resourceclaims';
  for (const volume of spec.volumes ?? []) {
    const found = volumeReference(volume);
    if (found) return found;
  }
  return undefined;
}

function volumeReference(volume: Volume): string | undefined {
  if (volume.configMap) return 'configmaps (via configmap volumes)';
  if (volume.secret) return 'secrets (via secret volumes)';
  if (volume.csi) return 'csidrivers (via CSI volumes)';
  if (volume.persistentVolumeClaim) return 'persistentvolumeclaims';
  if (volume.ephemeral) return 'persistentvolumeclaims (via ephemeral volumes)';
  for (const source of volume.projected?.sources ?? []) {
    if (source.configMap) return 'configmaps (via projected volumes)';
    if (source.secret) return 'secrets (via projected volumes)';
    if (source.serviceAccountToken) return 'serviceaccounts (via projected volumes)';
    if (source.clusterTrustBundle) return 'clustertrustbundles';
    if (source.podCertificate) return 'podcertificates';
  }
  return undefined;
}
