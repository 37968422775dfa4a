apiVersion: v1
kind: Pod
metadata: { name: one, labels: { app: single, colour: red } }
spec:
  terminationGracePeriodSeconds: 1
  containers: [{ name: c, image: "registry.example/one:1" }]
---
apiVersion: v1
kind: Pod
metadata: { name: two, labels: { app: single, colour: blue }, annotations: { note: second } }
spec:
  terminationGracePeriodSeconds: 1
  restartPolicy: Never
  initContainers: [{ name: before, image: "registry.example/init:1", command: ["true"] }]
  containers:
    - name: c
      image: registry.example/two:1
      args: [serve, --verbose]
      env:
        - { name: PLAIN, value: x }
        - { name: NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: KEY, valueFrom: { configMapKeyRef: { name: some, key: key, optional: true } } }
        - { name: SECRET, valueFrom: { secretKeyRef: { name: some, key: key, optional: true } } }
        - { name: CPU, valueFrom: { resourceFieldRef: { resource: limits.cpu } } }
      resources: { requests: { cpu: 50m, memory: 16Mi }, limits: { cpu: 100m, memory: 16Mi } }
      livenessProbe: { exec: { command: [check] }, initialDelaySeconds: 3 }
  volumes:
    - { name: scratch, emptyDir: { sizeLimit: 10Mi } }
    - { name: info, downwardAPI: { items: [{ path: labels, fieldRef: { fieldPath: metadata.labels } }] } }
