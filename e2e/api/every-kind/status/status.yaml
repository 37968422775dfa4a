# What nodes and controllers report; written through the status subresource.
apiVersion: v1
kind: Pod
metadata: { name: full, namespace: every-kind }
status:
  phase: Running
  podIP: 10.250.0.7
  podIPs: [{ ip: 10.250.0.7 }]
  hostIP: 10.0.0.2
  startTime: "2026-01-02T03:04:05Z"
  qosClass: Burstable
  conditions:
    - {
        type: Ready,
        status: "False",
        reason: ContainersNotReady,
        message: "containers with unready status: [main]",
        lastTransitionTime: "2026-01-02T03:04:05Z",
      }
  containerStatuses:
    - name: main
      image: example.com/main:1
      imageID: example.com/main@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
      containerID: containerd://0123
      ready: false
      started: false
      restartCount: 2
      state: { waiting: { reason: CrashLoopBackOff, message: "back-off 10s" } }
      lastState:
        {
          terminated:
            { exitCode: 137, reason: Error, startedAt: "2026-01-02T03:04:05Z", finishedAt: "2026-01-02T03:04:06Z" },
        }
---
apiVersion: v1
kind: Node
metadata: { name: machine }
status:
  addresses: [{ type: InternalIP, address: 10.0.0.2 }, { type: Hostname, address: machine }]
  allocatable: { cpu: 3500m, memory: 7Gi, pods: "110" }
  capacity: { cpu: "4", memory: 8Gi, pods: "110" }
  conditions:
    [
      {
        type: Ready,
        status: "True",
        reason: Ready,
        message: ok,
        lastHeartbeatTime: "2026-01-02T03:04:05Z",
        lastTransitionTime: "2026-01-02T03:04:05Z",
      },
    ]
  images: [{ names: ["example.com/main:1"], sizeBytes: 12345678901 }]
  nodeInfo:
    {
      architecture: amd64,
      bootID: "1",
      containerRuntimeVersion: "containerd://2",
      kernelVersion: "6.1",
      kubeProxyVersion: "",
      kubeletVersion: v1.35.4,
      machineID: "1",
      operatingSystem: linux,
      osImage: Linux,
      systemUUID: "1",
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web, namespace: every-kind }
status:
  observedGeneration: 1
  replicas: 3
  unavailableReplicas: 3
  conditions:
    [
      {
        type: Available,
        status: "False",
        reason: MinimumReplicasUnavailable,
        message: waits,
        lastUpdateTime: "2026-01-02T03:04:05Z",
        lastTransitionTime: "2026-01-02T03:04:05Z",
      },
    ]
---
apiVersion: v1
kind: Service
metadata: { name: web, namespace: every-kind }
status: { loadBalancer: { ingress: [{ ip: 192.0.2.1, ipMode: VIP, ports: [{ port: 80, protocol: TCP }] }] } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data, namespace: every-kind }
status: { phase: Bound, accessModes: [ReadWriteOnce], capacity: { storage: 512Gi } }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: web, namespace: every-kind }
status:
  currentReplicas: 3
  desiredReplicas: 3
  currentMetrics: [{ type: Resource, resource: { name: cpu, current: { averageUtilization: 12, averageValue: 120m } } }]
  conditions:
    [{ type: AbleToScale, status: "True", reason: ReadyForNewScale, lastTransitionTime: "2026-01-02T03:04:05Z" }]
---
apiVersion: every-kind.example.com/v1
kind: Thing
metadata: { name: thing, namespace: every-kind }
status: { size: 3 }
