#!/bin/sh
# boot.sh FOLDER ROOT INIT [HOST_PATH PLACE ro|rw]...: the first process of a machine, started in namespaces of its own.
# What it mounts ends with them; FOLDER/disk is what stays. The further arguments are folders of the host that the machine sees.
set -eu

folder=$1 base=$2 init=$3
shift 3
disk=$folder/disk
new=$folder/root

# The process id and the start time, as the host knows them: this is still the host's /proc.
identify() { echo "$1 ${22}"; }
read -r stat </proc/self/stat
# shellcheck disable=SC2086 # words
identify $stat >"$folder/first"

[ ! -e "$disk.img" ] || mount -o loop,noinit_itable "$disk.img" "$disk"
mount -t overlay -o "lowerdir=$base,upperdir=$disk/changes,workdir=$disk/work" machine "$new"
# containerd's snapshots are overlays, too, and cannot lie on one.
mount --bind "$disk/lib" "$new/var/lib"
mount -t proc proc "$new/proc"
mount -t sysfs sysfs "$new/sys"
mount -t tmpfs -o mode=755 run "$new/run"
mkdir -m 1777 "$new/run/lock"

mount -t tmpfs -o mode=755 dev "$new/dev"
while read -r name minor; do mknod -m 666 "$new/dev/$name" c 1 "$minor"; done <<END
null 3
zero 5
full 7
random 8
urandom 9
END
mknod -m 666 "$new/dev/tty" c 5 0
# For volumes of class "local".
if [ -e "$new/usr/sbin/mke2fs" ]; then
  mknod -m 660 "$new/dev/loop-control" c 10 237
  for minor in $(seq 0 127); do mknod -m 660 "$new/dev/loop$minor" b 7 "$minor"; done
fi
mkdir "$new/dev/pts" "$new/dev/shm" "$new/dev/mqueue"
mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts "$new/dev/pts"
mount -t tmpfs -o mode=1777 shm "$new/dev/shm"
mount -t mqueue mqueue "$new/dev/mqueue"
ln -s pts/ptmx "$new/dev/ptmx"
ln -s /proc/self/fd "$new/dev/fd"
for number in 0:stdin 1:stdout 2:stderr; do ln -s "/proc/self/fd/${number%:*}" "$new/dev/${number#*:}"; done

mount -t tmpfs -o mode=755 cgroup "$new/sys/fs/cgroup"
# Such as cpu -> cpu,cpuacct, where systemd has laid the hierarchies out.
find /sys/fs/cgroup -maxdepth 1 -type l -exec cp -P {} "$new/sys/fs/cgroup/" \;
while [ $# -gt 0 ]; do
  mkdir -p "$new$2"
  mount --bind "$1" "$new$2"
  [ "$3" = rw ] || mount -o remount,bind,ro "$new$2"
  shift 3
done

cp "${0%/*}/first.sh" "$new/run/first.sh"
cd "$new"
mkdir -p mnt
pivot_root . mnt
exec chroot . /bin/sh /run/first.sh "$init" </dev/null
