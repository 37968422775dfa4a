/**
 * Kubernetes' ServiceAccount admission controller. A pod that names no account runs as `default`. A pod without pull
 * secrets gets those of its account. Unless automounting is off, the pod also gets a volume with a token, the cluster
 * CA and its namespace.
 */

import type { Container, Pod, PodSpec, ServiceAccount, Volume } from '../../api/generated/types/core-v1.ts';
import { generateName } from '../../api/meta/generate-name.ts';
import { isMirrorPod } from '../../api/meta/pod-references.ts';
import { resources } from '../../api/types.ts';
import type { Store } from '../../store/types.ts';
import { forbidden } from '../errors.ts';
import { objectKey } from '../keys.ts';
import { decodeShared, recordOf } from '../object-record.ts';
import { unlistedSecret } from './mountable-secrets.ts';
import { concerns, isAbout, objectOf } from './scope.ts';
import type { AdmissionPlugin } from './types.ts';

const tokenFolder = '/var/run/secrets/kubernetes.io/serviceaccount';
const volumePrefix = 'kube-api-access-';
/** One hour plus seven seconds, as in Kubernetes. The unusual value marks a lifetime that the client did not choose. */
const tokenSeconds = 3_607;

export function serviceAccount(store: Pick<Store, 'get'>): AdmissionPlugin {
  const creation = concerns(resources.pods, 'CREATE');
  return {
    name: 'ServiceAccount',
    treatsAlike: () => true,
    handles: (scope) =>
      creation.handles(scope) || (isAbout(scope, resources.pods) && scope.subresource === 'ephemeralcontainers'),
    mutate(request) {
      const pod = objectOf<Pod>(request);
      const { spec } = pod;
      // A mirror pod must not reference API objects, so it gets no service account.
      if (!spec || isMirrorPod(pod) || !creation.handles(request)) return;
      spec.serviceAccountName ||= spec.serviceAccount || 'default';
      // Keeps the deprecated alias `serviceAccount` equal to `serviceAccountName`, as Kubernetes does.
      spec.serviceAccount = spec.serviceAccountName;
      const namespace = request.namespace ?? '';
      const item = store.get(objectKey(resources.serviceAccounts, namespace, spec.serviceAccountName));
      if (!item) {
        const account = spec.serviceAccountName;
        const why = `error looking up service account ${namespace}/${account}: serviceaccount "${account}" not found`;
        throw forbidden(request.definition, request.name, why);
      }
      const account = decodeShared(recordOf(item)) as ServiceAccount;
      if (spec.automountServiceAccountToken ?? account.automountServiceAccountToken ?? true) mountToken(spec);
      if (!spec.imagePullSecrets?.length && account.imagePullSecrets?.length) {
        spec.imagePullSecrets = account.imagePullSecrets.map(({ name }) => ({ name }));
      }
    },
    // Runs after the mutating webhooks, which may add Secrets or name another account.
    validate(request) {
      const pod = objectOf<Pod>(request);
      const { spec } = pod;
      if (!spec?.serviceAccountName || isMirrorPod(pod)) return;
      const item = store.get(objectKey(resources.serviceAccounts, request.namespace ?? '', spec.serviceAccountName));
      // For an update, only the ephemeral containers that it adds are checked.
      const known = new Set((request.oldObject as Pod | undefined)?.spec?.ephemeralContainers?.map(({ name }) => name));
      const ephemeralContainers = spec.ephemeralContainers?.filter(({ name }) => !known.has(name));
      const judged = request.oldObject ? { containers: [], ephemeralContainers } : spec;
      const why = item && unlistedSecret(judged, decodeShared(recordOf(item)) as ServiceAccount);
      if (why) throw forbidden(request.definition, request.name, why);
    },
  };
}

function mountToken(spec: PodSpec): void {
  const containers: Container[] = [...(spec.initContainers ?? []), ...spec.containers];
  const without = containers.filter((one) => !one.volumeMounts?.some(({ mountPath }) => mountPath === tokenFolder));
  if (without.length === 0) return;
  const own = spec.volumes?.find(({ name, projected }) => name.startsWith(volumePrefix) && projected);
  const name = own?.name ?? generateName(volumePrefix, (count) => Math.floor(Math.random() * count));
  for (const container of without) {
    container.volumeMounts = [...(container.volumeMounts ?? []), { name, readOnly: true, mountPath: tokenFolder }];
  }
  if (!own) spec.volumes = [...(spec.volumes ?? []), tokenVolume(name)];
}

function tokenVolume(name: string): Volume {
  return {
    name,
    projected: {
      defaultMode: 0o644,
      sources: [
        { serviceAccountToken: { expirationSeconds: tokenSeconds, path: 'token' } },
        { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
        {
          downwardAPI: {
            items: [{ path: 'namespace', fieldRef: { apiVersion: 'v1', fieldPath: 'metadata.namespace' } }],
          },
        },
      ],
    },
  };
}
