/** The API objects that a cluster of stock components needs: bootstrap permissions and cluster DNS. */

export const coreDnsImage = 'registry.k8s.io/coredns/coredns:v1.12.4';

const rbac = 'rbac.authorization.k8s.io';
const system = 'kube-system';

function binding(name: string, role: string, group: string) {
  return {
    apiVersion: `${rbac}/v1`,
    kind: 'ClusterRoleBinding',
    metadata: { name },
    roleRef: { apiGroup: rbac, kind: 'ClusterRole', name: role },
    subjects: [{ apiGroup: rbac, kind: 'Group', name: group }],
  };
}

/**
 * Returns the Secret of a bootstrap token, and the bindings that let nodes request client certificates and have
 * kube-controller-manager approve them.
 */
export function joinObjects(id: string, secret: string): object[] {
  const requests = 'system:certificates.k8s.io:certificatesigningrequests';
  return [
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { namespace: system, name: `bootstrap-token-${id}` },
      type: 'bootstrap.kubernetes.io/token',
      stringData: { 'token-id': id, 'token-secret': secret, 'usage-bootstrap-authentication': 'true' },
    },
    binding('stock:node-bootstrap', 'system:node-bootstrapper', 'system:bootstrappers'),
    binding('stock:node-approve-bootstrap', `${requests}:nodeclient`, 'system:bootstrappers'),
    binding('stock:node-approve-rotation', `${requests}:selfnodeclient`, 'system:nodes'),
  ];
}

export function dnsObjects(address: string, domain: string): object[] {
  const labels = { 'k8s-app': 'kube-dns' };
  const named = (name: string) => ({ namespace: system, name });
  const watched = ['list', 'watch'];
  return [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: named('coredns') },
    {
      apiVersion: `${rbac}/v1`,
      kind: 'ClusterRole',
      metadata: { name: 'system:coredns' },
      rules: [
        { apiGroups: [''], resources: ['services', 'pods', 'namespaces'], verbs: watched },
        { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: watched },
      ],
    },
    {
      ...binding('system:coredns', 'system:coredns', ''),
      subjects: [{ kind: 'ServiceAccount', ...named('coredns') }],
    },
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: named('coredns'), data: { Corefile: corefile(domain) } },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { ...named('coredns'), labels },
      spec: {
        replicas: 1,
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: dnsPod },
      },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { ...named('kube-dns'), labels: { ...labels, 'kubernetes.io/cluster-service': 'true' } },
      spec: {
        clusterIP: address,
        selector: labels,
        ports: [
          { name: 'dns', port: 53, protocol: 'UDP', targetPort: 53 },
          { name: 'dns-tcp', port: 53, protocol: 'TCP', targetPort: 53 },
        ],
      },
    },
  ];
}

const corefile = (domain: string) => `.:53 {
  errors
  health
  ready
  kubernetes ${domain} in-addr.arpa ip6.arpa {
    pods insecure
    ttl 5
  }
  cache 5
}
`;

const dnsPod = {
  priorityClassName: 'system-cluster-critical',
  serviceAccountName: 'coredns',
  dnsPolicy: 'Default',
  tolerations: [{ operator: 'Exists' }],
  containers: [
    {
      name: 'coredns',
      image: coreDnsImage,
      args: ['-conf', '/etc/coredns/Corefile'],
      volumeMounts: [{ name: 'config', mountPath: '/etc/coredns', readOnly: true }],
      ports: [
        { containerPort: 53, name: 'dns', protocol: 'UDP' },
        { containerPort: 53, name: 'dns-tcp', protocol: 'TCP' },
      ],
      readinessProbe: { httpGet: { path: '/ready', port: 8181 }, periodSeconds: 2 },
      resources: { requests: { cpu: '20m', memory: '30Mi' } },
    },
  ],
  volumes: [{ name: 'config', configMap: { name: 'coredns' } }],
};
