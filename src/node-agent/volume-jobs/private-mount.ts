/**
 * Shows an image to restic in a mount namespace of its own. Every job has the same path, by which restic finds the
 * previous backup, and the mount ends with the process however the agent ends.
 */
import { deviceEntry, volumeEntry } from '../../backup/volumes/catalog.ts';
import { dependentCommand } from '../../lib/process/dependent-process.ts';

/** A snapshot is a private copy, and is mounted writable so that its journal can be replayed. */
const mountOptions = 'loop,nosuid,nodev,noexec,noatime,nodiscard,noinit_itable';

/** Before 0.16, restic silently replaces such bytes. */
const refuseLinksNotUtf8 = `
if find ${volumeEntry} -type l -printf '%l\\0' | LC_ALL=C.UTF-8 grep -zaqxv '.*' &&
  restic version | grep -q '^restic 0\\.1[45]\\.'; then
  echo 'a symbolic link has a target that is not UTF-8, which needs restic 0.16 or later' >&2; exit 1
fi`;

const mounting = `mkdir -p ${volumeEntry}; mount -t ext4 -o ${mountOptions} "$1" ${volumeEntry}; shift`;

const scripts = {
  readFiles: `${mounting}; ${refuseLinksNotUtf8}; "$@"`,
  // syncfs reports write errors, which umount does not.
  writeFiles: `${mounting}; "$@"; sync -f ${volumeEntry}; umount ${volumeEntry}`,
  readDevice: `touch ${deviceEntry}; mount --bind "$1" ${deviceEntry}; shift; "$@"`,
} as const;

/** For `ResticOptions.within`. As a slave, the namespace does not keep the mounts of deleted pods alive. */
export function withImage(use: keyof typeof scripts, image: string): string[] {
  return dependentCommand('unshare', ['--mount', '--propagation=slave', 'sh', '-ec', scripts[use], 'sh', image]);
}
