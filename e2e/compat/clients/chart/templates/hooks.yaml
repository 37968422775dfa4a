{{ include "shop.hook" (dict "values" .Values "release" .Release.Name "name" "before" "hooks" "pre-install,pre-upgrade") }}
---
{{ include "shop.hook" (dict "values" .Values "release" .Release.Name "name" "after" "hooks" "post-install,post-rollback") }}
---
{{ include "shop.hook" (dict "values" .Values "release" .Release.Name "name" "farewell" "hooks" "pre-delete") }}
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 0
  containers: [{ name: c, image: {{ .Values.image | quote }}, command: ["true"] }]
