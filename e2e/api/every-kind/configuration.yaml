# Texts, rights, limits, and what is known of nodes and events.
apiVersion: v1
kind: ConfigMap
metadata: { name: texts }
data:
  text: "plain"
  "yes": "no"
  number: "0400"
  tabs: "a\tb\n\tc\n"
  windows: "a\r\nb\r\n"
  trailing: "line with spaces at its end  \nlast without a newline"
  many: "\n\nstarts with empty lines\n\n\n"
  unicode: "Grüße, 世界 \U0001F680 \u00a0\u2028"
  long: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb ccccccccccccccccccccccccccccccccc ddddddddddddddddddddd
binaryData: { bytes: AAECA/8= }
immutable: true
---
apiVersion: v1
kind: Secret
metadata: { name: bytes }
type: example.com/any
data: { key: c2VjcmV0 }
stringData: { word: "on" }
immutable: false
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: robot }
automountServiceAccountToken: false
imagePullSecrets: [{ name: registry }]
secrets: [{ name: bytes }]
---
apiVersion: v1
kind: LimitRange
metadata: { name: limits }
spec:
  limits:
    - type: PersistentVolumeClaim
      min: { storage: 1Gi }
      max: { storage: 0.5Ti }
    - type: example.com/anything
      default: { cpu: 500m }
---
apiVersion: v1
kind: ResourceQuota
metadata: { name: quota }
spec:
  hard: { pods: "100", requests.cpu: "20.5", requests.memory: 100Gi, count/ingresses.networking.k8s.io: 5 }
  scopeSelector:
    matchExpressions: [{ scopeName: PriorityClass, operator: In, values: [high] }]
---
apiVersion: v1
kind: Namespace
metadata: { name: every-kind-other, labels: { team: "007" } }
---
apiVersion: v1
kind: Node
metadata:
  name: machine
  labels: { kubernetes.io/os: linux, disk: fast }
spec:
  podCIDR: 10.250.9.0/24
  podCIDRs: [10.250.9.0/24]
  providerID: example://machine
  unschedulable: true
  taints: [{ key: dedicated, value: db, effect: NoSchedule }]
---
apiVersion: v1
kind: Event
metadata: { name: web.1 }
involvedObject:
  { apiVersion: apps/v1, kind: Deployment, name: web, namespace: every-kind, fieldPath: "spec.containers{web}" }
reason: Scaled
message: "scaled: up"
type: Normal
count: 3
firstTimestamp: 2026-01-02T03:04:05Z
lastTimestamp: "2026-01-02T03:05:05Z"
source: { component: example, host: machine }
---
apiVersion: events.k8s.io/v1
kind: Event
metadata: { name: web.2 }
action: Scaling
eventTime: "2026-01-02T03:04:05.678901Z"
regarding: { apiVersion: apps/v1, kind: Deployment, name: web, namespace: every-kind }
related: { apiVersion: v1, kind: Pod, name: full, namespace: every-kind }
reason: Scaled
note: 100%
type: Warning
reportingController: example.com/scaler
reportingInstance: scaler-1
series: { count: 2, lastObservedTime: "2026-01-02T03:05:05.000001Z" }
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: { name: leader }
spec:
  holderIdentity: "1"
  leaseDurationSeconds: 15
  leaseTransitions: 2
  acquireTime: "2026-01-02T03:04:05.000000Z"
  renewTime: "2026-01-02T03:04:06.100000Z"
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: { name: every-kind-high }
value: 1_000
globalDefault: false
preemptionPolicy: Never
description: "before others"
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: { name: every-kind-vm }
handler: vm
overhead: { podFixed: { cpu: 250m, memory: 120Mi } }
scheduling: { nodeSelector: { vm: "true" }, tolerations: [{ key: vm, operator: Exists }] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: reader }
rules:
  - { apiGroups: ["", apps], resources: [pods, pods/log, deployments], verbs: [get, list], resourceNames: ["1"] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: readers }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: reader }
subjects:
  - { kind: ServiceAccount, name: robot, namespace: every-kind }
  - { kind: User, name: "null" }
  - { kind: Group, name: "CN=admins,DC=example" }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: every-kind-all }
aggregationRule: { clusterRoleSelectors: [{ matchLabels: { every-kind: "true" } }] }
rules: []
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: every-kind-metrics }
rules:
  - { nonResourceURLs: [/metrics, /healthz/*], verbs: [get] }
  - { apiGroups: ["*"], resources: ["*"], verbs: ["*"] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: every-kind-metrics }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: every-kind-metrics }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: system:nobody }]
