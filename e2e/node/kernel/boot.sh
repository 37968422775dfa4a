#!/bin/sh
# First program of the guest: what an init system would do, then the test, then off.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mkdir -p /dev/pts /dev/shm /opt/trimast /host
mount -t devpts devpts /dev/pts
mount -t tmpfs tmpfs /dev/shm
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs -o mode=1777 tmpfs /tmp
mkdir -p /run/lock
mount --make-rshared /
# One hierarchy for all controllers.
mount -t cgroup2 cgroup2 /sys/fs/cgroup
modprobe -a 9p 9pnet_virtio dummy
mount -t ext4 -o ro /dev/vdb /opt/trimast
mount -t 9p -o trans=virtio,version=9p2000.L host /host
# There is no network but the guest's own.
hostname guest
echo '127.0.0.1 localhost guest' >/etc/hosts
ip link set lo up
ip link add eth0 type dummy
ip address add 10.0.0.1/24 dev eth0
ip link set eth0 up
ip route add default via 10.0.0.254
# catatonit reaps what loses its parent.
catatonit -- sh -c 'sh /host/test.sh >/host/log 2>&1; echo $? >/host/code'
sync
echo o >/proc/sysrq-trigger
sleep 60
