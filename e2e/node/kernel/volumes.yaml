apiVersion: v1
kind: PersistentVolume
metadata: { name: files }
spec:
  capacity: { storage: 1Gi }
  accessModes: [ReadWriteMany]
  storageClassName: by-hand
  mountOptions: [nfsvers=4.2]
  nfs: { server: 10.0.0.1, path: /srv/nfs }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: files }
spec:
  accessModes: [ReadWriteMany]
  storageClassName: by-hand
  resources: { requests: { storage: 1Gi } }
---
apiVersion: v1
kind: Secret
metadata: { name: chap }
stringData:
  node.session.auth.username: somebody
  node.session.auth.password: a-long-password
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: disk }
spec:
  capacity: { storage: 128Mi }
  accessModes: [ReadWriteOnce]
  storageClassName: by-hand
  iscsi:
    targetPortal: 10.0.0.1
    iqn: iqn.2026-01.com.example:disks
    lun: 1
    chapAuthSession: true
    secretRef: { name: chap, namespace: default }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: disk }
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: by-hand
  resources: { requests: { storage: 128Mi } }
