# What runs: pods and the kinds that make them. The first pod has every part that people write.
apiVersion: v1
kind: Pod
metadata:
  name: full
  labels: { app.kubernetes.io/name: full, tier: "1" }
  annotations:
    example.com/on: "on"
    example.com/lines: |
      first
        second, further in

      after an empty one
    example.com/spaces: " at both ends "
  finalizers: [example.com/kept]
spec:
  activeDeadlineSeconds: 86400
  automountServiceAccountToken: false
  dnsPolicy: None
  dnsConfig:
    nameservers: [10.0.0.10]
    searches: [example.com]
    options: [{ name: ndots, value: "2" }, { name: edns0 }]
  enableServiceLinks: false
  hostAliases: [{ ip: 10.1.2.3, hostnames: [db, db.example.com] }]
  hostname: full
  subdomain: inner
  imagePullSecrets: [{ name: registry }]
  nodeSelector: { disk: fast }
  overhead: {}
  preemptionPolicy: PreemptLowerPriority
  priority: 0
  readinessGates: [{ conditionType: example.com/registered }]
  restartPolicy: Always
  schedulerName: none
  schedulingGates: [{ name: example.com/quota }]
  securityContext:
    fsGroup: 2000
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 3000
    runAsNonRoot: true
    runAsUser: 1000
    seccompProfile: { type: RuntimeDefault }
    supplementalGroups: [4000, 4001]
    supplementalGroupsPolicy: Merge
    sysctls: [{ name: net.ipv4.ip_unprivileged_port_start, value: "0" }]
  serviceAccountName: default
  setHostnameAsFQDN: false
  shareProcessNamespace: true
  terminationGracePeriodSeconds: 5
  tolerations:
    - { key: dedicated, operator: Equal, value: "yes", effect: NoSchedule }
    - { key: example.com/slow, operator: Exists, effect: NoExecute, tolerationSeconds: 30 }
  topologySpreadConstraints:
    - maxSkew: 1
      minDomains: 2
      nodeAffinityPolicy: Honor
      nodeTaintsPolicy: Ignore
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: DoNotSchedule
      labelSelector: { matchLabels: { tier: "1" } }
      matchLabelKeys: [pod-template-hash]
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
          - matchExpressions:
              - { key: kubernetes.io/arch, operator: In, values: [amd64, arm64] }
              - { key: cores, operator: Gt, values: ["3"] }
            matchFields: [{ key: metadata.name, operator: NotIn, values: [worker-9] }]
      preferredDuringSchedulingIgnoredDuringExecution:
        - { weight: 10, preference: { matchExpressions: [{ key: disk, operator: Exists }] } }
    podAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 5
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector: { matchExpressions: [{ key: app, operator: In, values: [cache] }] }
            namespaceSelector: {}
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: { matchLabels: { tier: "1" } }
          namespaces: [default]
          mismatchLabelKeys: [release]
  initContainers:
    - name: prepare
      image: example.com/prepare:1
      command: [sh, -c, "echo 'ready: yes' > /work/state"]
      volumeMounts: [{ name: work, mountPath: /work }]
    - name: proxy
      image: example.com/proxy:1
      restartPolicy: Always
      startupProbe: { tcpSocket: { port: 15000 } }
  containers:
    - name: main
      image: example.com/main@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
      imagePullPolicy: Always
      command: [/bin/main]
      args: ["--level=$(LEVEL)", "--", "- x: y", "#1", ""]
      workingDir: /work
      stdin: true
      stdinOnce: true
      tty: true
      terminationMessagePath: /dev/last-words
      terminationMessagePolicy: FallbackToLogsOnError
      ports:
        - { name: http, containerPort: 8080 }
        - { name: dns, containerPort: 5353, hostPort: 5353, hostIP: 10.0.0.1, protocol: UDP }
      env:
        - { name: LEVEL, value: "0400" }
        - { name: EMPTY, value: "" }
        - { name: TIME, value: "12:30" }
        - { name: NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: CPUS, valueFrom: { resourceFieldRef: { containerName: main, resource: limits.cpu, divisor: 1m } } }
        - { name: KEY, valueFrom: { secretKeyRef: { name: bytes, key: key, optional: true } } }
        - { name: TEXT, valueFrom: { configMapKeyRef: { name: texts, key: text } } }
      envFrom:
        - { prefix: A_, configMapRef: { name: texts } }
        - { secretRef: { name: bytes, optional: false } }
      resources:
        requests: { cpu: 0.25, memory: 1.5Gi, ephemeral-storage: 1e9, example.com/device: "1" }
        limits: { cpu: 1500m, memory: 2048Mi, example.com/device: 1 }
        claims: [{ name: device, request: one }]
      resizePolicy:
        - { resourceName: cpu, restartPolicy: NotRequired }
        - { resourceName: memory, restartPolicy: RestartContainer }
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { add: [NET_BIND_SERVICE], drop: [ALL] }
        privileged: false
        procMount: Default
        readOnlyRootFilesystem: true
        seLinuxOptions: { level: "s0:c123,c456" }
      lifecycle:
        postStart: { exec: { command: [/bin/true] } }
        preStop: { sleep: { seconds: 3 } }
      livenessProbe:
        httpGet: { path: /live, port: http, scheme: HTTPS, httpHeaders: [{ name: X-Why, value: "no" }] }
        initialDelaySeconds: 3
        terminationGracePeriodSeconds: 1
      readinessProbe: { grpc: { port: 9000, service: ready }, periodSeconds: 5 }
      startupProbe:
        { exec: { command: [cat, /work/state] }, failureThreshold: 30, successThreshold: 1, timeoutSeconds: 2 }
      volumeDevices: [{ name: raw, devicePath: /dev/xvda }]
      volumeMounts:
        - { name: work, mountPath: /work, subPathExpr: $(NAME) }
        - { name: texts, mountPath: /texts, readOnly: true, recursiveReadOnly: IfPossible }
        - { name: all, mountPath: /all, mountPropagation: HostToContainer }
  resourceClaims:
    - { name: device, resourceClaimTemplateName: device }
  volumes:
    - { name: work, emptyDir: { medium: Memory, sizeLimit: 0.5Gi } }
    - {
        name: texts,
        configMap:
          { name: texts, defaultMode: 0400, optional: true, items: [{ key: text, path: a/text, mode: 0o644 }] },
      }
    - { name: bytes, secret: { secretName: bytes, defaultMode: 0440 } }
    - { name: raw, persistentVolumeClaim: { claimName: data } }
    - { name: host, hostPath: { path: /var/log, type: Directory } }
    - { name: nfs, nfs: { server: nas.example.com, path: /export, readOnly: true } }
    - {
        name: disk,
        csi:
          {
            driver: disk.example.com,
            fsType: ext4,
            volumeAttributes: { size: "10" },
            nodePublishSecretRef: { name: disk },
          },
      }
    - { name: image, image: { reference: example.com/data:1, pullPolicy: IfNotPresent } }
    - name: own
      ephemeral:
        volumeClaimTemplate:
          metadata: { labels: { kind: own } }
          spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
    - name: all
      projected:
        defaultMode: 0644
        sources:
          - { configMap: { name: texts, items: [{ key: text, path: text }] } }
          - { secret: { name: bytes } }
          - { serviceAccountToken: { audience: vault, expirationSeconds: 3600, path: token } }
          - downwardAPI:
              items:
                - { path: labels, fieldRef: { fieldPath: metadata.labels }, mode: 0600 }
                - { path: memory, resourceFieldRef: { containerName: main, resource: requests.memory } }
---
apiVersion: v1
kind: PodTemplate
metadata: { name: template }
template:
  metadata: { labels: { app: template } }
  spec:
    containers: [{ name: c, image: example.com/c:1, ports: [{ containerPort: 80 }] }]
---
apiVersion: v1
kind: ReplicationController
metadata: { name: old }
spec:
  replicas: 0
  minReadySeconds: 3
  selector: { app: old }
  template:
    metadata: { labels: { app: old } }
    spec: { containers: [{ name: c, image: example.com/c:1 }] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web, labels: { app: web } }
spec:
  replicas: 3
  minReadySeconds: 10
  paused: true
  progressDeadlineSeconds: 120
  revisionHistoryLimit: 3
  selector: { matchLabels: { app: web }, matchExpressions: [{ key: canary, operator: DoesNotExist }] }
  strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 50%, maxUnavailable: 0 } }
  template:
    metadata: { labels: { app: web }, annotations: { checksum/config: "1e10" } }
    spec:
      serviceAccount: default
      containers:
        - name: web
          image: example.com/web:1.10
          ports: [{ containerPort: 80, name: http }, { containerPort: 80, name: quic, protocol: UDP }]
          env: [{ name: DEBUG, value: "off" }, { name: RATE, value: "1_000" }]
          resources: { limits: { cpu: "2", memory: 1G } }
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: { name: set }
spec:
  replicas: 0
  selector: { matchLabels: { app: set } }
  template:
    metadata: { labels: { app: set } }
    spec: { containers: [{ name: c, image: example.com/c:1 }] }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: daemon }
spec:
  minReadySeconds: 1
  revisionHistoryLimit: 2
  selector: { matchLabels: { app: daemon } }
  updateStrategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 10% } }
  template:
    metadata: { labels: { app: daemon } }
    spec:
      hostNetwork: true
      hostPID: true
      dnsPolicy: ClusterFirstWithHostNet
      priorityClassName: system-node-critical
      tolerations: [{ operator: Exists }]
      containers:
        [{ name: c, image: example.com/c, ports: [{ containerPort: 9100 }], securityContext: { privileged: true } }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  serviceName: db
  replicas: 3
  minReadySeconds: 5
  ordinals: { start: 1 }
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Delete, whenScaled: Retain }
  podManagementPolicy: Parallel
  revisionHistoryLimit: 5
  selector: { matchLabels: { app: db } }
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 1 } }
  template:
    metadata: { labels: { app: db } }
    spec:
      containers: [{ name: db, image: "example.com/db:16", volumeMounts: [{ name: data, mountPath: /data }] }]
  volumeClaimTemplates:
    - metadata: { name: data, labels: { app: db } }
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: fast
        resources: { requests: { storage: 10Gi } }
---
apiVersion: apps/v1
kind: ControllerRevision
metadata: { name: db-1 }
revision: 1
data: { spec: { template: { a: "1", "on": [1, 2.5, null, true, "true"] } } }
---
apiVersion: batch/v1
kind: Job
metadata: { name: indexed }
spec:
  activeDeadlineSeconds: 600
  backoffLimitPerIndex: 2
  completionMode: Indexed
  completions: 5
  maxFailedIndexes: 3
  parallelism: 2
  podReplacementPolicy: Failed
  suspend: true
  ttlSecondsAfterFinished: 100
  podFailurePolicy:
    rules:
      - { action: FailIndex, onExitCodes: { containerName: c, operator: In, values: [3, 42] } }
      - { action: Ignore, onPodConditions: [{ type: DisruptionTarget }] }
  successPolicy: { rules: [{ succeededIndexes: "0,2-3", succeededCount: 1 }] }
  template:
    spec: { restartPolicy: Never, containers: [{ name: c, image: example.com/c:1 }] }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: nightly }
spec:
  schedule: "0 3 * * *"
  timeZone: Europe/Berlin
  concurrencyPolicy: Forbid
  failedJobsHistoryLimit: 2
  successfulJobsHistoryLimit: 1
  startingDeadlineSeconds: 100
  suspend: true
  jobTemplate:
    metadata: { labels: { app: nightly } }
    spec:
      backoffLimit: 1
      template:
        spec: { restartPolicy: OnFailure, containers: [{ name: c, image: example.com/c:1 }] }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: web }
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }
  minReplicas: 2
  maxReplicas: 9
  metrics:
    - { type: Resource, resource: { name: cpu, target: { type: Utilization, averageUtilization: 70 } } }
    - {
        type: ContainerResource,
        containerResource: { name: memory, container: web, target: { type: AverageValue, averageValue: 500M } },
      }
    - { type: Pods, pods: { metric: { name: requests }, target: { type: AverageValue, averageValue: 1.5k } } }
    - type: Object
      object:
        describedObject: { apiVersion: networking.k8s.io/v1, kind: Ingress, name: web }
        metric: { name: hits, selector: { matchLabels: { verb: GET } } }
        target: { type: Value, value: "10000" }
    - { type: External, external: { metric: { name: queue }, target: { type: AverageValue, averageValue: "30" } } }
  behavior:
    scaleDown:
      { stabilizationWindowSeconds: 60, selectPolicy: Min, policies: [{ type: Percent, value: 10, periodSeconds: 60 }] }
    scaleUp: { policies: [{ type: Pods, value: 4, periodSeconds: 15 }] }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: db }
spec:
  maxUnavailable: 30%
  selector: { matchLabels: { app: db } }
  unhealthyPodEvictionPolicy: AlwaysAllow
