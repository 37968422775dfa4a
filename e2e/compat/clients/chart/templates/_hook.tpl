{{- define "shop.hook" -}}
{{- $pod := dict "restartPolicy" "Never" "terminationGracePeriodSeconds" 0 "containers" (list (dict "name" "c" "image" .values.image "command" (list "true"))) -}}
{{- if eq .values.hookKind "Job" }}
apiVersion: batch/v1
kind: Job
{{- else }}
apiVersion: v1
kind: Pod
{{- end }}
metadata:
  name: {{ .release }}-{{ .name }}
  annotations:
    helm.sh/hook: {{ .hooks }}
    helm.sh/hook-delete-policy: before-hook-creation
spec:
{{- if eq .values.hookKind "Job" }}
  backoffLimit: 0
  template:
    spec: {{ toJson $pod }}
{{- else }}
  {{- toYaml $pod | nindent 2 }}
{{- end }}
{{- end -}}
