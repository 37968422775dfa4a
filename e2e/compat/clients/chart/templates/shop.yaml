apiVersion: apps/v1
kind: Deployment
metadata: { name: {{ .Release.Name }}, labels: { app: {{ .Release.Name }} } }
spec:
  replicas: {{ .Values.replicas }}
  selector: { matchLabels: { app: {{ .Release.Name }} } }
  template:
    metadata: { labels: { app: {{ .Release.Name }} } }
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: c
        image: {{ .Values.image | quote }}
        command: [sleep, infinity]
        env: [{ name: GREETING, valueFrom: { configMapKeyRef: { name: {{ .Release.Name }}, key: greeting } } }]
---
apiVersion: v1
kind: Service
metadata: { name: {{ .Release.Name }} }
spec: { selector: { app: {{ .Release.Name }} }, ports: [{ port: 80 }] }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ .Release.Name }} }
data: { greeting: {{ .Values.greeting | quote }} }
---
apiVersion: shop.example.com/v1
kind: Sign
metadata: { name: {{ .Release.Name }} }
spec: { text: {{ .Values.greeting | quote }} }
