/**
 * Selects controllers with the syntax of kube-controller-manager's `--controllers` flag, such as `*,-cronjob`. Accepts
 * both Kubernetes and Trimast names. Pure.
 */

/**
 * Maps each selectable Trimast controller to the Kubernetes controllers that it replaces, each as `FULL_NAME
 * [SHORT_NAME]`.
 */
const theirNames: Readonly<Record<string, readonly string[]>> = {
  'service-account': [
    'serviceaccount-controller serviceaccount',
    'root-ca-certificate-publisher-controller root-ca-cert-publisher',
  ],
  'node-ipam': ['node-ipam-controller nodeipam'],
  'node-lifecycle': ['node-lifecycle-controller nodelifecycle', 'taint-eviction-controller'],
  deployment: ['deployment-controller'],
  replicaset: ['replicaset-controller'],
  replicationcontroller: ['replicationcontroller-controller'],
  'daemon-set': ['daemonset-controller daemonset'],
  statefulset: ['statefulset-controller'],
  job: ['job-controller', 'ttl-after-finished-controller ttl-after-finished'],
  cronjob: ['cronjob-controller'],
  disruption: ['disruption-controller'],
  'horizontal-pod-autoscaler': ['horizontal-pod-autoscaler-controller horizontalpodautoscaling'],
  namespace: ['namespace-controller'],
  'garbage-collector': ['garbage-collector-controller garbagecollector'],
  'pod-gc': ['pod-garbage-collector-controller podgc'],
  'service-cidr': ['service-cidr-controller'],
  endpoints: ['endpoints-controller endpoint', 'endpointslice-controller endpointslice'],
  'endpointslice-mirroring': ['endpointslice-mirroring-controller endpointslicemirroring'],
  'cluster-role-aggregation': ['clusterrole-aggregation-controller clusterrole-aggregation'],
  certificates: [
    'certificatesigningrequest-signing-controller csrsigning',
    'certificatesigningrequest-approving-controller csrapproving',
    'certificatesigningrequest-cleaner-controller csrcleaner',
  ],
  'pod-certificate-cleaner': ['podcertificaterequest-cleaner-controller'],
  'serving-trust-bundle': ['kube-apiserver-serving-clustertrustbundle-publisher-controller'],
  'storage-version-migration': ['storage-version-migrator-controller svm'],
  'token-secrets': ['serviceaccount-token-controller serviceaccount-token'],
  'bootstrap-signer': ['bootstrap-signer-controller bootstrapsigner'],
  'token-cleaner': ['token-cleaner-controller tokencleaner'],
  'resource-quota': ['resourcequota-controller resourcequota'],
  'policy-status': ['validatingadmissionpolicy-status-controller'],
  'volume-binder': ['persistentvolume-binder-controller persistentvolume-binder'],
  'volume-expander': ['persistentvolume-expander-controller persistentvolume-expander'],
  'ephemeral-volume': ['ephemeral-volume-controller'],
  'resource-claim': ['resourceclaim-controller resource-claim-controller'],
  'device-taint-eviction': ['device-taint-eviction-controller'],
  'volume-attachment': ['persistentvolume-attach-detach-controller attachdetach'],
  'storage-protection': [
    'persistentvolumeclaim-protection-controller pvc-protection',
    'persistentvolume-protection-controller pv-protection',
    'volumeattributesclass-protection-controller',
  ],
};

/** `*` excludes these controllers, because only clusters whose hosts join with bootstrap tokens need them. */
const onlyByName: readonly string[] = ['bootstrap-signer', 'token-cleaner'];

/**
 * The names of kube-controller-manager controllers that a selection may contain although Trimast does not implement
 * them.
 */
const notHere: readonly string[] = [
  'legacy-serviceaccount-token-cleaner-controller legacy-service-account-token-cleaner',
  'ttl-controller ttl',
  'storageversion-garbage-collector-controller storage-version-gc',
  'selinux-warning-controller',
  'podgroup-protection-controller',
  'resourcepoolstatusrequest-controller',
];

export interface Selection {
  /** The Trimast names of the disabled controllers. */
  readonly disabled: readonly string[];
  /** The controllers that the selection enables by name but that are not implemented. */
  readonly missing: readonly string[];
}

/**
 * Each item is `*`, `NAME` or `-NAME`. The first item that names a controller decides.
 *
 * @throws Error for an unknown name or a partly disabled combined controller
 */
export function selectControllers(items: readonly string[]): Selection {
  const all = items.includes('*');
  const known = new Set([
    '*',
    ...Object.keys(theirNames),
    ...[...Object.values(theirNames).flat(), ...notHere].flatMap(namesIn),
  ]);
  const unknown = items.find((item) => !known.has(item.replace(/^-/, '')));
  if (unknown !== undefined) throw new Error(`there is no controller "${unknown.replace(/^-/, '')}"`);
  const isOn = (names: readonly string[]) => {
    const item = items.find((one) => names.includes(one.replace(/^-/, '')));
    return item === undefined ? all && !onlyByName.includes(names[0]!) : !item.startsWith('-');
  };
  const disabled = Object.entries(theirNames).flatMap(([name, parts]) => {
    const on = parts.filter((part) => isOn([name, ...namesIn(part)]));
    if (on.length > 0 && on.length < parts.length) {
      const does = parts.map((part) => namesIn(part)[0]).join(', ');
      throw new Error(`the controller "${name}" combines ${does}: enable all of them or none`);
    }
    return on.length > 0 ? [] : [name];
  });
  return { disabled, missing: items.filter((item) => notHere.some((one) => namesIn(one).includes(item))) };
}

const namesIn = (part: string): string[] => part.split(' ');
