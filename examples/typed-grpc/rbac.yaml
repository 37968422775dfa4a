# The service account of the example clients, with only the permissions that they need.
apiVersion: v1
kind: ServiceAccount
metadata: { name: typed-grpc, namespace: default }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: typed-grpc, namespace: default }
rules:
  - { apiGroups: [apps], resources: [deployments], verbs: [create, patch, watch] }
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  - { apiGroups: [""], resources: [pods/log], verbs: [get] }
  - { apiGroups: [""], resources: [pods/exec], verbs: [get, create] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: typed-grpc, namespace: default }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: typed-grpc }
subjects:
  - { kind: ServiceAccount, name: typed-grpc, namespace: default }
