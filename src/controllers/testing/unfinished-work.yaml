# A cluster in which every controller has something to write. Objects are stored as they are, status included.
- { kind: Namespace, metadata: { name: default }, status: { phase: Active } }
- kind: Namespace
  metadata: { name: leaving, deletionTimestamp: &past "2026-01-01T00:00:00Z" }
  spec: { finalizers: [kubernetes] }
  status: { phase: Terminating }
- { kind: ConfigMap, metadata: { name: left, namespace: leaving } }
- kind: ConfigMap
  metadata: { name: orphan, ownerReferences: [{ apiVersion: v1, kind: Pod, name: gone, uid: gone }] }
- kind: Node
  metadata: { name: lost }
  status: { conditions: [{ type: Ready, status: Unknown, lastTransitionTime: *past }] }
- kind: Deployment
  metadata: { name: web }
  spec: &workload
    replicas: 1
    selector: { matchLabels: { app: web } }
    template:
      &template { metadata: { labels: { app: web } }, spec: { containers: &containers [{ name: main, image: web }] } }
- { kind: ReplicaSet, metadata: { name: set }, spec: *workload }
- {
    kind: ReplicationController,
    metadata: { name: old },
    spec: { replicas: 1, selector: { app: web }, template: *template },
  }
- { kind: DaemonSet, metadata: { name: daemon }, spec: *workload }
- { kind: StatefulSet, metadata: { name: database }, spec: *workload }
- { kind: Job, metadata: { name: job }, spec: &job { selector: { matchLabels: { app: web } }, template: *template } }
- kind: CronJob
  metadata: { name: daily, creationTimestamp: *past }
  spec: { schedule: "0 0 * * *", jobTemplate: { spec: *job } }
- { kind: PodDisruptionBudget, metadata: { name: web }, spec: { minAvailable: 1, selector: {} } }
- kind: HorizontalPodAutoscaler
  metadata: { name: web }
  spec: { minReplicas: 2, maxReplicas: 3, scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web } }
- { kind: Pod, metadata: { name: stranded }, spec: { nodeName: removed, containers: *containers } }
- kind: Pod
  metadata: { name: claiming }
  spec:
    containers: *containers
    volumes: [{ name: scratch, ephemeral: { volumeClaimTemplate: { spec: {} } } }]
    resourceClaims: [{ name: gpu, resourceClaimTemplateName: gpu }]
- { kind: ResourceClaimTemplate, metadata: { name: gpu }, spec: { spec: {} } }
- { kind: ServiceCIDR, metadata: { name: more }, spec: { cidrs: [10.97.0.0/16] } }
- {
    kind: Service,
    metadata: { name: web },
    spec: { selector: { app: web }, ipFamilies: [IPv4], ports: [{ port: 80 }] },
  }
- { kind: Service, metadata: { name: outside }, spec: { ports: [{ port: 80 }] } }
- { kind: Endpoints, metadata: { name: outside }, subsets: [{ addresses: [{ ip: 192.0.2.1 }], ports: [{ port: 80 }] }] }
- {
    kind: ClusterRole,
    metadata: { name: all },
    aggregationRule: { clusterRoleSelectors: [{ matchLabels: { part: one } }] },
  }
- {
    kind: ClusterRole,
    metadata: { name: part, labels: { part: one } },
    rules: [{ verbs: [get], nonResourceURLs: [/] }],
  }
- { kind: CertificateSigningRequest, metadata: { name: stale, creationTimestamp: *past }, spec: { signerName: a/b } }
- kind: Secret
  metadata: { name: token, annotations: { kubernetes.io/service-account.name: gone } }
  type: kubernetes.io/service-account-token
- kind: Secret
  metadata: { name: bootstrap-token-abcdef, namespace: kube-system }
  type: bootstrap.kubernetes.io/token
  data: { expiration: MjAyNi0wMS0wMVQwMDowMDowMFo= }
- {
    kind: ConfigMap,
    metadata: { name: cluster-info, namespace: kube-public },
    data: { kubeconfig: a, jws-kubeconfig-old: b },
  }
- { kind: ResourceQuota, metadata: { name: quota }, spec: { hard: { pods: "5" } } }
- { kind: ValidatingAdmissionPolicy, metadata: { name: policy, generation: 1 }, spec: {} }
- { kind: Event, metadata: { name: stale, creationTimestamp: *past }, lastTimestamp: *past }
- kind: CustomResourceDefinition
  metadata: { name: widgets.example.com }
  spec:
    group: example.com
    scope: Namespaced
    names: { kind: Widget, listKind: WidgetList, plural: widgets, singular: widget }
    versions: [{ name: v1, served: true, storage: true }]
- {
    kind: CSIDriver,
    metadata: { name: &driver disks.example.com },
    spec: { attachRequired: true, storageCapacity: true },
  }
- { kind: StorageClass, metadata: { name: disks }, provisioner: *driver, allowVolumeExpansion: true }
- { kind: StorageClass, metadata: { name: late }, provisioner: *driver, volumeBindingMode: WaitForFirstConsumer }
- kind: PersistentVolumeClaim
  metadata: { name: new, annotations: { volume.kubernetes.io/storage-provisioner: *driver } }
  spec: { storageClassName: disks, accessModes: &once [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
- kind: PersistentVolumeClaim
  metadata: { name: data, uid: data }
  spec: { storageClassName: disks, volumeName: data, accessModes: *once, resources: { requests: { storage: 2Gi } } }
  status: { phase: Bound, capacity: { storage: 1Gi } }
- kind: PersistentVolume
  metadata: { name: data }
  spec:
    storageClassName: disks
    accessModes: *once
    capacity: { storage: 1Gi }
    claimRef: { namespace: default, name: data, uid: data }
    csi: { driver: *driver, volumeHandle: data }
  status: { phase: Bound }
- kind: Pod
  metadata: { name: mounting }
  spec: { nodeName: a, containers: *containers, volumes: [{ name: data, persistentVolumeClaim: { claimName: data } }] }
- kind: VolumeAttachment
  metadata: { name: unused }
  spec: { attacher: *driver, nodeName: b, source: { persistentVolumeName: data } }
- { kind: VolumeSnapshotClass, metadata: { name: disks }, driver: *driver, deletionPolicy: Delete }
- kind: VolumeSnapshot
  metadata: { name: monday }
  spec: { volumeSnapshotClassName: disks, source: { persistentVolumeClaimName: data } }
- kind: VolumeSnapshotContent
  metadata: { name: sunday }
  spec:
    driver: *driver
    deletionPolicy: Retain
    source: { volumeHandle: data }
    volumeSnapshotRef: { namespace: default, name: sunday, uid: sunday }
- kind: Pod
  metadata: { name: leasing }
  spec:
    { nodeName: lost, containers: *containers, volumes: [{ name: data, persistentVolumeClaim: { claimName: new } }] }
  status: { phase: Running, conditions: [{ type: trimast.io/VolumesLeased, status: "True" }] }
- kind: PersistentVolumeClaim
  metadata: { name: leaving, deletionTimestamp: *past, finalizers: [kubernetes.io/pvc-protection] }
  spec: {}
- { kind: PodCertificateRequest, metadata: { name: stale, creationTimestamp: *past }, spec: {} }
- { kind: StorageVersionMigration, metadata: { name: maps }, spec: { resource: { resource: configmaps } } }
- { kind: DeviceTaintRule, metadata: { name: broken }, spec: { taint: { key: broken, effect: NoExecute } } }
