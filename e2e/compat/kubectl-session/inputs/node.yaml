apiVersion: v1
kind: Node
metadata: { name: s-cluster-node }
