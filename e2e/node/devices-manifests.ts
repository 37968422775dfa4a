/** The API objects that devices.full.e2e.ts uses. */
export const resourceName = 'example.com/resource';
export const driverName = 'test-driver.cdi.k8s.io';

export function pod(name: string, resources: object, spec: object = {}): object {
  const container = {
    name: 'main',
    image: 'trimast.local/busybox',
    command: ['sh', '-c', 'sleep 86400; exit 1'],
    resources,
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: { terminationGracePeriodSeconds: 1, containers: [container], ...spec },
  };
}

export function claim(name: string): object {
  const requests = [{ name: 'device', exactly: { deviceClassName: driverName } }];
  return {
    apiVersion: 'resource.k8s.io/v1',
    kind: 'ResourceClaim',
    metadata: { name },
    spec: { devices: { requests } },
  };
}

/** Returns a DaemonSet that mounts the host's /var/run/cdi, and `mounts`, which maps container paths to host paths. */
function daemonSet(name: string, container: object, mounts: Record<string, string>): object {
  const paths = Object.entries({ ...mounts, '/var/run/cdi': '/var/run/cdi' });
  const volumeMounts = paths.map(([mountPath], index) => ({ name: `v${index}`, mountPath }));
  const volumes = paths.map(([, path], index) => ({ name: `v${index}`, hostPath: { path } }));
  const containers = [{ name, image: `trimast.local/${name}`, imagePullPolicy: 'Never', volumeMounts, ...container }];
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { terminationGracePeriodSeconds: 5, containers, volumes } };
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template },
  };
}

const kubeletPaths = (...names: string[]) =>
  Object.fromEntries(names.map((name) => [`/var/lib/kubelet/${name}`, `/var/lib/kubelet/${name}`]));

/** Returns the DaemonSet of the sample device plugin. Its devices are the host files /tmp/Dev-1 and /tmp/Dev-2. */
export function samplePlugin(): object {
  const env = [
    { name: 'PLUGIN_SOCK_DIR', value: '/var/lib/kubelet/device-plugins' },
    { name: 'CDI_ENABLED', value: '1' },
  ];
  return daemonSet('sample-device-plugin', { env }, { ...kubeletPaths('device-plugins'), '/tmp': '/tmp' });
}

const rbac = 'rbac.authorization.k8s.io';

export const draDriver: object[] = [
  {
    apiVersion: `${rbac}/v1`,
    kind: 'ClusterRole',
    metadata: { name: 'dra-test-driver' },
    rules: [
      { apiGroups: [''], resources: ['nodes'], verbs: ['get'] },
      { apiGroups: ['resource.k8s.io'], resources: ['resourceclaims'], verbs: ['get'] },
      { apiGroups: ['resource.k8s.io'], resources: ['resourceslices'], verbs: ['*'] },
    ],
  },
  {
    apiVersion: `${rbac}/v1`,
    kind: 'ClusterRoleBinding',
    metadata: { name: 'dra-test-driver' },
    roleRef: { apiGroup: rbac, kind: 'ClusterRole', name: 'dra-test-driver' },
    subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: 'default' }],
  },
  {
    apiVersion: 'resource.k8s.io/v1',
    kind: 'DeviceClass',
    metadata: { name: driverName },
    spec: { selectors: [{ cel: { expression: `device.driver == "${driverName}"` } }] },
  },
  daemonSet(
    'dra-test-driver',
    { args: ['kubelet-plugin', '--node-name=worker-1'] },
    {
      ...kubeletPaths('plugins_registry', `plugins/${driverName}`),
    },
  ),
];
