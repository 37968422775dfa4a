/** Provides an image of flanneld, built from its Go module, and a manifest modeled on flannel's own. */
import { join } from 'node:path';
import { cached } from './addon-programs.ts';
import { writeImageArchive } from './image-archive.ts';
import { must } from './machines/run.ts';

const version = 'v0.28.11';
const image = `example.test/flannel:${version}`;

export function flannelImage(): Promise<string> {
  return cached(`flannel-${version}.tar`, async (file, scratch) => {
    const layer = { programs: { '/flanneld': await flanneld() } };
    await writeImageArchive(file, scratch, layer, [{ reference: image, entrypoint: '/flanneld' }]);
  });
}

/** Builds flanneld without the Tencent Cloud backend, which needs a large SDK, and the UDP backend, which needs cgo. */
function flanneld(): Promise<string> {
  const script = `
    source=$("$GO" mod download -json github.com/flannel-io/flannel@${version} | sed -n 's/.*"Dir": "\\(.*\\)".*/\\1/p')
    cp -r --no-preserve=mode "$source/." .
    rm -r pkg/backend/tencentvpc pkg/backend/udp
    sed -i '/backend\\/tencentvpc/d; /backend\\/udp/d' main.go
    sed -i '/tencentcloud/d' go.mod
    "$GO" build -o "$OUTPUT" .`;
  const go = [`GO=${process.env.TRIMAST_GO ?? 'go'}`, 'CGO_ENABLED=0', 'GOFLAGS=-mod=mod -buildvcs=false'];
  return cached(`flanneld-${version}`, (file, scratch) =>
    must('env', ['-C', scratch, ...go, 'GOTOOLCHAIN=auto', `OUTPUT=${file}`, 'sh', '-ec', script]),
  );
}

/**
 * Flannel's own CNI plugin is a separate project that only passes subnet.env on to a stock plugin. This script does
 * that in its place. It installs `ptp` under a new name, so that pods start only if the node reads both /opt/cni/bin
 * and /etc/cni/net.d.
 */
const install = `
  until [ -f /run/flannel/subnet.env ]; do sleep 1; done
  . /run/flannel/subnet.env
  cp /opt/cni/bin/ptp /opt/cni/bin/flannel-ptp
  cat > /etc/cni/net.d/new <<END
{"cniVersion": "0.4.0", "name": "flannel", "plugins": [
  {"type": "flannel-ptp", "mtu": $FLANNEL_MTU, "ipam": {"type": "host-local", "dataDir": "IPAM",
    "subnet": "\${FLANNEL_SUBNET%.*}.0/\${FLANNEL_SUBNET#*/}", "routes": [{"dst": "0.0.0.0/0"}]}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
END
  mv /etc/cni/net.d/new /etc/cni/net.d/10-flannel.conflist
  exec sleep 86400`;

/** Returns flannel's manifest. `dataDir` is a host directory for address reservations. */
export function flannelManifest(podCidr: string, dataDir: string): string {
  const command = ['sh', '-ec', install.replace('IPAM', join(dataDir, 'flannel-ipam'))];
  return `
apiVersion: v1
kind: ServiceAccount
metadata: { name: flannel, namespace: kube-system }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: flannel }
rules:
- { apiGroups: [''], resources: [pods], verbs: [get] }
- { apiGroups: [''], resources: [nodes], verbs: [get, list, watch] }
- { apiGroups: [''], resources: [nodes/status], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: flannel }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: flannel }
subjects: [{ kind: ServiceAccount, name: flannel, namespace: kube-system }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: flannel, namespace: kube-system }
data: { net-conf.json: '{"Network": "${podCidr}", "Backend": {"Type": "vxlan"}}' }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: flannel, namespace: kube-system }
spec:
  selector: { matchLabels: { app: flannel } }
  template:
    metadata: { labels: { app: flannel } }
    spec:
      hostNetwork: true
      priorityClassName: system-node-critical
      serviceAccountName: flannel
      terminationGracePeriodSeconds: 1
      tolerations: [{ operator: Exists, effect: NoSchedule }]
      containers:
      - name: flanneld
        image: ${image}
        args: [--kube-subnet-mgr, --iface=eth0, --iptables-forward-rules=false]
        securityContext: { capabilities: { add: [NET_ADMIN, NET_RAW] } }
        env:
        - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
        volumeMounts: [{ name: run, mountPath: /run/flannel }, { name: config, mountPath: /etc/kube-flannel }]
      - name: install
        image: trimast.local/busybox
        command: ${JSON.stringify(command)}
        volumeMounts:
        - { name: run, mountPath: /run/flannel }
        - { name: cni, mountPath: /etc/cni/net.d }
        - { name: plugins, mountPath: /opt/cni/bin }
      volumes:
      - { name: run, emptyDir: {} }
      - { name: config, configMap: { name: flannel } }
      - { name: cni, hostPath: { path: /etc/cni/net.d } }
      - { name: plugins, hostPath: { path: /opt/cni/bin } }
`;
}
