# A website with a certificate: see docs/use/https.md. Replace www.example.test with a name that points to the cluster.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: website
  annotations:
    cert-manager.io/cluster-issuer: acme
spec:
  tls:
    - hosts: [www.example.test]
      secretName: website-tls
  rules:
    - host: www.example.test
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: { name: website, port: { name: http } }
---
apiVersion: v1
kind: Service
metadata:
  name: website
spec:
  selector: { app: website }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: website
data:
  index.html: |
    Hello over HTTPS.
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: website
spec:
  replicas: 3
  selector:
    matchLabels: { app: website }
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  template:
    metadata:
      labels: { app: website }
    spec:
      terminationGracePeriodSeconds: 7
      containers:
        - name: web
          # Every worker has this image.
          image: trimast.local/busybox
          imagePullPolicy: IfNotPresent
          command: [httpd, -f, -p, "8080", -h, /www]
          ports:
            - { name: http, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /, port: http }
            periodSeconds: 2
          lifecycle:
            # Keeps serving until Traefik has stopped sending requests to this pod.
            preStop: { sleep: { seconds: 5 } }
          resources:
            requests: { cpu: 10m, memory: 8Mi }
            limits: { memory: 32Mi }
          volumeMounts:
            - { name: page, mountPath: /www }
      volumes:
        - name: page
          configMap: { name: website }
