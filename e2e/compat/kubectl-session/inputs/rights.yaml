apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: s-cluster-maps, labels: { session: rights } }
rules: [{ apiGroups: [""], resources: [configmaps], verbs: [get, list] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: maps, namespace: s-cluster }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: s-cluster-maps }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: User, name: ann }]
