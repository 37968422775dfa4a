#!/bin/sh
# Volumes of NFS and iSCSI, from real servers to pods, and limits under cgroup v2. For a machine that serves nothing else: it becomes a cluster of one, with an
# NFS server and an iSCSI target. Needs root, address 10.0.0.1, and a kernel with all that; guest.ts makes such a machine.
set -eu
here=$(dirname "$0")
export KUBECONFIG=/etc/trimast/kubeconfig
iqn=iqn.2026-01.com.example:disks

say() { echo "$(cut -d ' ' -f 1 /proc/uptime) s: $*"; }
fail() {
  say "FAILED: $*"
  kubectl get pods,events 2>&1 || true
  iscsiadm -m session -P 1 2>&1 || true
  dmesg | tail -n 30
  exit 1
}
# until SECONDS COMMAND...
until_true() {
  end=$(($(date +%s) + $1)) && shift
  until "$@" >/dev/null 2>&1; do
    [ "$(date +%s)" -lt "$end" ] || fail "in vain: $*"
    sleep 1
  done
}
tgt() { tgtadm --lld iscsi --tid 1 "$@"; }

start_nfs() { rpc.nfsd --no-nfs-version 3 --grace-time 10 --lease-time 10 4; }

say 'an NFS server and an iSCSI target with a password'
mkdir -p /srv/nfs /run/rpc_pipefs
chmod 777 /srv/nfs
echo '/srv/nfs *(rw,sync,no_root_squash,no_subtree_check)' >/etc/exports
# Where udev runs, it loads the last one.
modprobe -a nfsd iscsi_tcp sd_mod
mountpoint -q /proc/fs/nfsd || mount -t nfsd nfsd /proc/fs/nfsd
exportfs -ra
rpc.mountd --no-nfs-version 3
start_nfs
tgtd
until_true 60 tgtadm --lld iscsi --mode system --op show
truncate -s 128M /srv/disk
tgt --mode target --op new --targetname $iqn
tgt --mode logicalunit --op new --lun 1 --backing-store /srv/disk
tgt --mode target --op bind --initiator-address ALL
tgtadm --lld iscsi --mode account --op new --user somebody --password a-long-password
tgt --mode account --op bind --user somebody
echo 'InitiatorName=iqn.2026-01.com.example:guest' >/etc/iscsi/initiatorname.iscsi
iscsid

say 'a cluster'
/opt/trimast/trimast init --worker --name guest --address 10.0.0.1
kubectl apply -f "$here/volumes.yaml"

# pod NAME CLAIM COMMAND
pod() {
  kubectl apply -f - <<EOF
apiVersion: v1
kind: Pod
metadata: { name: $1 }
spec:
  terminationGracePeriodSeconds: 0
  restartPolicy: Never
  containers:
  - name: main
    image: trimast.local/busybox
    command: [sh, -c, '$3']
    volumeMounts: [{ name: data, mountPath: /data }]
  volumes: [{ name: data, persistentVolumeClaim: { claimName: $2 } }]
EOF
}
phase() { [ "$(kubectl get pod "$1" -o 'jsonpath={.status.phase}')" = "$2" ]; }

for claim in files disk; do
  pod "writer-$claim" "$claim" 'echo written >/data/file && sync'
done
for claim in files disk; do
  until_true 600 phase "writer-$claim" Succeeded
  kubectl delete pod "writer-$claim"
  pod "reader-$claim" "$claim" 'cat /data/file; exec sleep 100000'
done
for claim in files disk; do
  until_true 600 phase "reader-$claim" Running
  until_true 60 sh -c "kubectl logs reader-$claim | grep written"
  say "$claim: another pod reads what the first has written"
done

rpc.nfsd 0
say 'the NFS server is away'
pod other disk 'exec sleep 100000'
until_true 600 phase other Running
kubectl delete pod reader-files --timeout=600s
say 'other pods start, and its pod has gone'
start_nfs
pod later files 'cat /data/file'
until_true 600 phase later Succeeded

kubectl apply -f - <<'EOF'
apiVersion: v1
kind: Pod
metadata: { name: greedy }
spec:
  restartPolicy: Never
  containers:
  - name: main
    image: trimast.local/busybox
    command: [sh, -c, 'cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/cpu.max; exec tail /dev/zero']
    resources: { limits: { memory: 32Mi, cpu: 200m } }
EOF
until_true 600 phase greedy Failed
kubectl logs greedy | tr '\n' ' ' | grep '^33554432 20000 100000'
kubectl get pod greedy -o 'jsonpath={.status.containerStatuses[0].state.terminated.reason}' | grep OOMKilled
say 'limits hold under cgroup v2'

kubectl delete pod --all --timeout=600s
until_true 120 sh -c '! iscsiadm -m session'
if grep -E ' (nfs4?|ext4) ' /proc/mounts | grep pods; then fail 'something is still mounted'; fi
say 'nothing is left behind: no session, no mount'
