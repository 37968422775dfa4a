apiVersion: v1
kind: Pod
metadata: { name: wrong, labels: { "bad label!": x } }
spec:
  restartPolicy: Perhaps
  containers:
    - { name: Main, image: "", ports: [{ containerPort: 70000 }] }
    - {
        name: Main,
        image: x,
        volumeMounts: [{ name: none, mountPath: /x }],
        resources: { requests: { cpu: 2 }, limits: { cpu: 1 } },
      }
