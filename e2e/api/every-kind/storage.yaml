# Volumes, their drivers and devices.
apiVersion: v1
kind: PersistentVolume
metadata: { name: every-kind-disk }
spec:
  accessModes: [ReadWriteOnce, ReadOnlyMany]
  capacity: { storage: 0.5Ti }
  claimRef: { apiVersion: v1, kind: PersistentVolumeClaim, namespace: every-kind, name: data }
  csi:
    driver: disk.example.com
    volumeHandle: "12"
    fsType: xfs
    volumeAttributes: { speed: "1e3" }
    controllerExpandSecretRef: { name: disk, namespace: every-kind }
  mountOptions: [noatime]
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: zone, operator: In, values: [a] }] }] } }
  persistentVolumeReclaimPolicy: Retain
  storageClassName: fast
  volumeMode: Filesystem
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data }
spec:
  accessModes: [ReadWriteOnce]
  dataSource: { apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: yesterday }
  resources: { requests: { storage: 512Gi } }
  selector: { matchLabels: { speed: fast } }
  storageClassName: fast
  volumeMode: Filesystem
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: every-kind-fast }
provisioner: disk.example.com
parameters: { encrypted: "true", iops: "3000" }
allowVolumeExpansion: true
allowedTopologies: [{ matchLabelExpressions: [{ key: zone, values: [a, b] }] }]
mountOptions: [noatime]
reclaimPolicy: Retain
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata: { name: every-kind-gold }
driverName: disk.example.com
parameters: { iops: "9000" }
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttachment
metadata: { name: every-kind-attached }
spec: { attacher: disk.example.com, nodeName: machine, source: { persistentVolumeName: every-kind-disk } }
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: { name: disk.example.com }
spec:
  attachRequired: false
  fsGroupPolicy: File
  podInfoOnMount: true
  requiresRepublish: true
  seLinuxMount: false
  storageCapacity: true
  tokenRequests: [{ audience: vault, expirationSeconds: 3600 }]
  volumeLifecycleModes: [Persistent, Ephemeral]
---
apiVersion: storage.k8s.io/v1
kind: CSINode
metadata: { name: machine }
spec: { drivers: [{ name: disk.example.com, nodeID: "0x12", topologyKeys: [zone], allocatable: { count: 20 } }] }
---
apiVersion: storage.k8s.io/v1
kind: CSIStorageCapacity
metadata: { name: zone-a }
storageClassName: every-kind-fast
capacity: 1.5Ti
maximumVolumeSize: 100Gi
nodeTopology: { matchLabels: { zone: a } }
---
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: { name: every-kind-gpu }
spec:
  selectors: [{ cel: { expression: device.driver == "gpu.example.com" } }]
  config: [{ opaque: { driver: gpu.example.com, parameters: { mode: "on", level: 1.0 } } }]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: { name: device }
spec:
  devices:
    requests:
      - name: one
        exactly:
          {
            deviceClassName: every-kind-gpu,
            count: 2,
            selectors: [{ cel: { expression: 'device.attributes["gpu.example.com"].model == "a"' } }],
          }
      - name: either
        firstAvailable:
          [
            { name: big, deviceClassName: every-kind-gpu, allocationMode: All },
            { name: small, deviceClassName: every-kind-gpu },
          ]
    constraints: [{ requests: [one], matchAttribute: gpu.example.com/numa }]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: { name: device }
spec:
  metadata: { labels: { app: full } }
  spec: { devices: { requests: [{ name: one, exactly: { deviceClassName: every-kind-gpu } }] } }
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: { name: every-kind-machine }
spec:
  driver: gpu.example.com
  nodeName: machine
  pool: { name: machine, generation: 1, resourceSliceCount: 1 }
  devices:
    - name: gpu-0
      attributes:
        { model: { string: "on" }, cores: { int: 16 }, ecc: { bool: true }, driverVersion: { version: 1.2.3 } }
      capacity: { memory: { value: 80Gi } }
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: { name: every-kind, namespace: every-kind }
spec: { source: { volumeSnapshotContentName: every-kind-snapshot } }
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotContent
metadata: { name: every-kind-snapshot }
spec:
  deletionPolicy: Retain
  driver: disk.example.com
  source: { snapshotHandle: "12" }
  volumeSnapshotRef: { name: every-kind, namespace: every-kind }
