apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  labels: { app: web, tier: front }
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web, tier: front } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: main
          image: registry.example/web:1
          ports: [{ name: http, containerPort: 8080 }]
          env: [{ name: MODE, value: plain }]
          resources: { requests: { cpu: 100m, memory: 32Mi }, limits: { memory: 64Mi } }
          readinessProbe: { httpGet: { path: /ready, port: http }, periodSeconds: 5 }
          volumeMounts: [{ name: settings, mountPath: /etc/settings }]
      volumes:
        - name: settings
          configMap: { name: settings, optional: true }
---
apiVersion: v1
kind: Service
metadata: { name: web, labels: { app: web } }
spec:
  selector: { app: web }
  ports: [{ name: http, port: 80, targetPort: http }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: settings, labels: { app: web } }
data: { greeting: hello, longer: "two\nlines\n" }
