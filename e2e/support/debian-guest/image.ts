/**
 * The disk of a Debian 13 server with the distribution's kernel, systemd and AppArmor. It has what Trimast's package
 * depends on and recommends, because the guest reaches no mirror, but not the package itself.
 */
import { createHash } from 'node:crypto';
import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { depends, recommends } from '../../../tools/package/debian.ts';
import { addressOf, gateway } from '../machines/network.ts';
import { must } from '../machines/run.ts';

export const guestName = 'guest';
/** An address in the network of a machine set that no machine gets. */
export const guestAddress = addressOf(0);

/** The paths of an image's files, which are only read. */
export interface GuestImage {
  /** A raw ext4 file system without a partition table. */
  readonly disk: string;
  readonly kernel: string;
  readonly initrd: string;
  /** The private key that root accepts over SSH. */
  readonly sshKey: string;
}

const cacheDirectory = '/var/cache/trimast-machines';
const packages = [
  ...['linux-image-amd64', 'initramfs-tools', 'zstd', 'kmod', 'udev', 'procps', 'linux-sysctl-defaults', 'apparmor'],
  ...['systemd-sysv', 'systemd-resolved', 'libpam-systemd', 'dbus', 'openssh-server'],
  ...[...depends, ...recommends].map((dependency) => dependency.split(' ')[0]!),
];
/** Files that must exist while the packages are installed. */
const earlyFiles = {
  'usr/sbin/policy-rc.d': '#!/bin/sh\nexit 101',
  // An emulated CPU takes long to unpack the default initrd, which has drivers for all hardware.
  'etc/initramfs-tools/conf.d/guest': 'MODULES=list\nRESUME=none',
  'usr/share/initramfs-tools/modules.d/guest': 'virtio_pci\nvirtio_blk\ncrc32c_generic\next4',
};
const lateFiles = {
  'etc/hostname': guestName,
  'etc/hosts': `127.0.0.1 localhost\n127.0.1.1 ${guestName}`,
  'etc/fstab': '/dev/vda / ext4 errors=remount-ro 0 1',
  'etc/systemd/network/lan.network': `[Match]\nName=en*\n[Network]\nAddress=${guestAddress}/24\nGateway=${gateway}\nDNS=${gateway}`,
};

/** Returns the cached image, or builds it. That needs root, debootstrap, eatmydata and a Debian mirror. */
export async function ensureGuestImage(): Promise<GuestImage> {
  const recipe = createHash('sha256')
    .update(readFileSync(import.meta.filename))
    .update(packages.join());
  const folder = join(cacheDirectory, `debian-guest-${recipe.digest('hex').slice(0, 12)}`);
  if (existsSync(folder)) return imageIn(folder);
  mkdirSync(cacheDirectory, { recursive: true });
  const making = mkdtempSync(`${folder}.`);
  try {
    await build(join(making, 'root'), imageIn(making));
    // Another run may have finished the same image first.
    if (!existsSync(folder)) renameSync(making, folder);
  } finally {
    rmSync(making, { recursive: true, force: true });
  }
  return imageIn(folder);
}

function imageIn(folder: string): GuestImage {
  const file = (name: string) => join(folder, name);
  return { disk: file('disk'), kernel: file('kernel'), initrd: file('initrd'), sshKey: file('key') };
}

async function build(root: string, image: GuestImage): Promise<void> {
  const writeFiles = (files: Readonly<Record<string, string>>, mode = 0o644) => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), `${text}\n`, { mode });
    }
  };
  // The mounts and any leftover process end with these namespaces.
  const isolated = (...command: string[]) => must('unshare', ['--mount', '--pid', '--fork', ...command]);
  const environment = ['env', '-u', 'TMPDIR', 'DEBIAN_FRONTEND=noninteractive', 'LC_ALL=C.UTF-8'];
  const inRoot = (...command: string[]) => isolated(`--root=${root}`, '--mount-proc', ...environment, ...command);

  const base = ['--variant=minbase', '--include=eatmydata', 'trixie', root, 'http://deb.debian.org/debian'];
  await isolated('--mount-proc', 'eatmydata', 'debootstrap', ...base);
  writeFiles(earlyFiles, 0o755);
  // The mirror's name must resolve as it does on the host.
  writeFiles({ 'etc/hosts': readFileSync('/etc/hosts', 'utf8') });
  await inRoot('eatmydata', 'apt-get', 'install', '-qy', '--no-install-recommends', ...packages);
  await inRoot('apt-get', 'clean');
  await inRoot('systemctl', 'enable', 'systemd-networkd');
  rmSync(join(root, 'usr/sbin/policy-rc.d'));
  await must('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', guestName, '-f', image.sshKey]);
  writeFiles({ ...lateFiles, 'root/.ssh/authorized_keys': readFileSync(`${image.sshKey}.pub`, 'utf8') });
  renameSync(globSync(join(root, 'boot/vmlinuz-*'))[0]!, image.kernel);
  renameSync(globSync(join(root, 'boot/initrd.img-*'))[0]!, image.initrd);
  await must('mke2fs', ['-q', '-t', 'ext4', '-d', root, image.disk, '20G']);
  rmSync(root, { recursive: true });
}
