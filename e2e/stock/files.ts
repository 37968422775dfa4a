/** Generates the configuration files for one node's stock components. */

export interface NodePaths {
  /** The directory for all of the node's state. */
  readonly dir: string;
  readonly socket: string;
  readonly cgroup: string;
}

export const sandboxImage = 'registry.k8s.io/pause:3.10.1';

export function containerdConfig({ dir, socket }: NodePaths): string {
  const cri = 'plugins."io.containerd.grpc.v1.cri"';
  return `version = 2
root = "${dir}/containerd"
state = "${dir}/state"
[grpc]
address = "${socket}"
[ttrpc]
address = "${socket}.ttrpc"
[plugins."io.containerd.internal.v1.opt"]
path = "${dir}/containerd/opt"
[${cri}]
sandbox_image = "${sandboxImage}"
restrict_oom_score_adj = true
enable_unprivileged_ports = true
enable_unprivileged_icmp = true
[${cri}.cni]
bin_dir = "/usr/lib/cni"
conf_dir = "${dir}/cni"
[${cri}.containerd]
snapshotter = "overlayfs"
[${cri}.containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
[${cri}.containerd.runtimes.test-handler]
runtime_type = "io.containerd.runc.v2"
`;
}

/** Returns a node's CNI configuration. `range` is the pod CIDR that kube-controller-manager assigned to the node. */
export function cniConfig(range: string, dir: string): string {
  const ipam = {
    type: 'host-local',
    dataDir: `${dir}/ipam`,
    ranges: [[{ subnet: range }]],
    routes: [{ dst: '0.0.0.0/0' }],
  };
  return json({
    cniVersion: '0.4.0',
    name: 'stock',
    plugins: [
      { type: 'ptp', mtu: 1500, ipam },
      { type: 'portmap', capabilities: { portMappings: true } },
    ],
  });
}

export function kubeletConfig(paths: NodePaths, caFile: string, dnsAddress: string, clusterDomain: string): string {
  const { dir, socket, cgroup } = paths;
  return json({
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    containerRuntimeEndpoint: `unix://${socket}`,
    // Each kubelet gets its own cgroup root, because several share this machine.
    cgroupRoot: `/${cgroup}`,
    cgroupDriver: 'cgroupfs',
    failCgroupV1: false,
    failSwapOn: false,
    oomScoreAdj: 0,
    rotateCertificates: true,
    serverTLSBootstrap: true,
    authentication: { anonymous: { enabled: false }, webhook: { enabled: true }, x509: { clientCAFile: caFile } },
    authorization: { mode: 'Webhook' },
    clusterDNS: [dnsAddress],
    clusterDomain,
    resolvConf: `${dir}/resolv.conf`,
    podLogsDir: `${dir}/logs`,
    staticPodPath: `${dir}/manifests`,
    volumePluginDir: `${dir}/volume-plugins`,
    serializeImagePulls: false,
    evictionHard: { 'memory.available': '200Mi', 'nodefs.available': '3%', 'imagefs.available': '3%' },
    imageGCHighThresholdPercent: 100,
    imageGCLowThresholdPercent: 99,
  });
}

export function proxyConfig(kubeconfig: string, podCidr: string): string {
  return json({
    apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
    kind: 'KubeProxyConfiguration',
    mode: 'nftables',
    clientConnection: { kubeconfig },
    clusterCIDR: podCidr,
    detectLocalMode: 'ClusterCIDR',
    conntrack: { maxPerCore: 0, min: 0, tcpEstablishedTimeout: '0s', tcpCloseWaitTimeout: '0s' },
    oomScoreAdj: 0,
  });
}

/** Returns the kubeconfig with which a kubelet requests its first certificate. */
export function bootstrapKubeconfig(server: string, caFile: string, token: string): string {
  return json({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'stock', cluster: { server, 'certificate-authority': caFile } }],
    users: [{ name: 'bootstrap', user: { token } }],
    contexts: [{ name: 'stock', context: { cluster: 'stock', user: 'bootstrap' } }],
    'current-context': 'stock',
  });
}

function json(value: object): string {
  return `${JSON.stringify(value, undefined, 2)}\n`;
}
