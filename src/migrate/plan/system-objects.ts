/**
 * Identifies objects that belong to the source cluster itself, such as state that every cluster generates, and the
 * built-in components of Kubernetes, k3s, kubeadm and Trimast.
 */
import { guardedAnnotation } from '../../addons/helm/guard.ts';
import { qualifiedResource } from '../../api/status.ts';
import type { GroupVersionResource } from '../../api/types.ts';
import { annotationOf, crdType, type Inventory, type Item, idOf, labelOf, marks } from '../model.ts';

const runtimeTypes = new Set([
  'events',
  'events.events.k8s.io',
  'nodes',
  'leases.coordination.k8s.io',
  'leasecandidates.coordination.k8s.io',
  'certificatesigningrequests.certificates.k8s.io',
  'podcertificaterequests.certificates.k8s.io',
  'csinodes.storage.k8s.io',
  'csistoragecapacities.storage.k8s.io',
  'volumeattachments.storage.k8s.io',
  'ipaddresses.networking.k8s.io',
  'servicecidrs.networking.k8s.io',
  'resourceslices.resource.k8s.io',
]);
const systemGroups = /(^|\.)(k3s\.cattle\.io|trimast\.io|internal\.apiserver\.k8s\.io|storagemigration\.k8s\.io)$/;

/**
 * The namespaces whose objects are not copied by default, except for users' HelmCharts and what they need. The list
 * includes the namespaces of network plugins, because a second pod network or service proxy would break the target's
 * own.
 */
export const systemNamespaces: ReadonlySet<string> = new Set([
  'kube-system',
  'kube-public',
  'kube-node-lease',
  'kube-flannel',
  'calico-system',
  'calico-apiserver',
  'tigera-operator',
]);

/** The manifests that k3s writes itself. Users' manifests in the same directory have other names. */
const k3sManifests =
  /^(ccm|coredns|local-storage|rolebindings|runtimes|traefik|aggregated-metrics-reader|auth-delegator|auth-reader|resource-reader|metrics-(apiservice|server-deployment|server-service))$/;
const k3sReleases = /^traefik(-crd)?$/;
const inKubeSystem =
  /^(k3s-|svclb|helm-(install-)?traefik|chart-(content|values)-|bootstrap-token-|kubeadm|kubelet-config|kube-(dns|proxy|apiserver)|coredns|cluster-dns$|trimast|extension-apiserver-authentication|system:)|\.node-password\.k3s$/;

export function isRuntimeType(resource: GroupVersionResource): boolean {
  return runtimeTypes.has(qualifiedResource(resource)) || systemGroups.test(resource.group);
}

export function isSystemObject(item: Item, source: Inventory): boolean {
  return isRuntimeType(item.resource) || isGenerated(item, source) || isFromK3s(item) || isBuiltIn(item);
}

/** The Helm release that a Secret or ConfigMap stores a revision of, as `NAMESPACE/NAME`. */
export function storedRelease({ type, namespace, object }: Item): string | undefined {
  const isStorage = ['secrets', 'configmaps'].includes(type) && labelOf(object, 'owner') === 'helm';
  return isStorage ? `${namespace}/${labelOf(object, 'name')}` : undefined;
}

function isGenerated({ type, namespace, name, object }: Item, source: Inventory): boolean {
  switch (type) {
    case 'configmaps':
      return name === 'kube-root-ca.crt';
    case 'endpoints': {
      const service = source.get(idOf('services', namespace, name))?.object.spec as { selector?: object } | undefined;
      return !service || service.selector !== undefined || (namespace === 'default' && name === 'kubernetes');
    }
    case 'endpointslices.discovery.k8s.io': {
      const manager = labelOf(object, 'endpointslice.kubernetes.io/managed-by') ?? '';
      return manager.endsWith('-controller.k8s.io') || (namespace === 'default' && name === 'kubernetes');
    }
    case 'pods':
      return [annotationOf(object, 'kubernetes.io/config.mirror'), labelOf(object, marks.helper)].some(Boolean);
    case 'validatingadmissionpolicies.admissionregistration.k8s.io':
    case 'validatingadmissionpolicybindings.admissionregistration.k8s.io':
      return annotationOf(object, guardedAnnotation) !== undefined;
    case 'apiservices.apiregistration.k8s.io':
      return !(object.spec as { service?: object } | undefined)?.service;
    default:
      return false;
  }
}

function isFromK3s(item: Item): boolean {
  const { object } = item;
  const ownerKind = annotationOf(object, 'objectset.rio.cattle.io/owner-gvk') ?? '';
  const ownerName = annotationOf(object, 'objectset.rio.cattle.io/owner-name') ?? '';
  const [releaseNamespace, release] = storedRelease(item)?.split('/') ?? [
    annotationOf(object, 'meta.helm.sh/release-namespace'),
    annotationOf(object, 'meta.helm.sh/release-name'),
  ];
  return (
    (ownerKind.endsWith('Kind=Addon') && k3sManifests.test(ownerName)) ||
    // The Job, ServiceAccount and binding through which k3s installs a chart.
    ownerKind.endsWith('Kind=HelmChart') ||
    labelOf(object, 'svccontroller.k3s.cattle.io/svcname') !== undefined ||
    (releaseNamespace === 'kube-system' && k3sReleases.test(release ?? '')) ||
    (item.type === crdType && /\.(k3s|helm)\.cattle\.io$/.test(item.name))
  );
}

function isBuiltIn({ id, type, namespace, name, resource, object }: Item): boolean {
  if (id === 'services/default/kubernetes') return true;
  if (labelOf(object, 'kubernetes.io/bootstrapping') === 'rbac-defaults') return true;
  if (annotationOf(object, 'apf.kubernetes.io/autoupdate-spec') !== undefined) return true;
  if (type === 'priorityclasses.scheduling.k8s.io') return name.startsWith('system-');
  if (type === crdType) return systemGroups.test(name);
  if (type === 'namespaces')
    return name === 'default' || (name.startsWith('kube-') && name !== 'kube-flannel' && systemNamespaces.has(name));
  if (namespace === undefined)
    return resource.group === 'rbac.authorization.k8s.io' && /^(system:k3s-|k3s-|kubeadm:|trimast:)/.test(name);
  if (!systemNamespaces.has(namespace)) return false;
  // Matches the accounts of kube-controller-manager's controllers, and `default`.
  const isControllerAccount = /-(controller|collector|cleaner|signer|publisher|binder|autoscaler)$|^default$/.test(
    name,
  );
  if (type === 'serviceaccounts' && isControllerAccount)
    return !object.metadata?.labels && !object.metadata?.annotations;
  return inKubeSystem.test(name) || name === 'cluster-info';
}
