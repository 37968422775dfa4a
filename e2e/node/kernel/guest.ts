/**
 * A guest machine with Debian's kernel, fully emulated by qemu, so it needs no hardware virtualization. It is built
 * once from packages, keeps no state and has no network. It is at least ten times slower than the host.
 */
import { copyFileSync, existsSync, globSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { ensureRoot } from '../../support/machines/root-folder.ts';
import { must } from '../../support/machines/run.ts';

const launcher = resolve(import.meta.dirname, '../../../trimast');
const packages = [
  ...['iproute2', 'kmod', 'procps', 'mount', 'util-linux', 'busybox-static', 'catatonit', 'libatomic1'],
  ...['containerd', 'runc', 'containernetworking-plugins', 'nftables', 'conntrack', 'kubernetes-client'],
  ...['nfs-kernel-server', 'nfs-common', 'open-iscsi', 'tgt', 'e2fsprogs'],
];

/** Unpacks the kernel into $1/root. The package's own scripts would build a full initrd. */
const installKernel = `
  cd "$1"
  name=$(apt-cache depends linux-image-amd64 | sed -n 's/.*Depends: \\(linux-image-[0-9].*\\)/\\1/p')
  apt-get -q download "$name"
  dpkg-deb --fsys-tarfile "$name"_*.deb | tar -C root --keep-directory-symlink -x
  chroot root depmod "\${name#linux-image-}"
  rm "$name"_*.deb`;

/** Builds $1/initrd from $1/root, with only the modules that the guest needs to mount its disk. */
const makeInitrd = `
  cd "$1"
  version=$(ls root/lib/modules)
  mkdir -p early/modules early/bin early/dev early/root
  cp root/bin/busybox early/bin
  number=10
  for module in virtio_pci virtio_blk crc32c_generic ext4; do
    chroot root modprobe -S "$version" --show-depends $module
  done | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r file; do
    cp "root$file" "early/modules/$number-\${file##*/}"
    number=$((number + 1))
  done
  cat >early/init <<'EOF'
#!/bin/busybox sh
/bin/busybox mount -t devtmpfs devtmpfs /dev
for module in /modules/*; do /bin/busybox insmod "$module"; done
until [ -b /dev/vda ]; do /bin/busybox sleep 0.1; done
/bin/busybox mount -t ext4 /dev/vda /root
/bin/busybox mount --move /dev /root/dev
exec /bin/busybox switch_root /root /bin/sh /boot.sh
EOF
  chmod +x early/init
  (cd early && find . | busybox cpio -o -H newc) >initrd`;

/** Creates the disk image $2 of size $3 from the directory $1, without mounting it. */
const makeDisk = 'truncate -s "$3" "$2.new" && mke2fs -q -F -t ext4 -d "$1" "$2.new" && mv "$2.new" "$2"';

const shell = (script: string, ...args: string[]) => must('sh', ['-ec', script, 'sh', ...args]);

/** Builds the guest unless it exists. Needs root, debootstrap and a Debian mirror. */
async function makeGuest(folder: string): Promise<void> {
  const root = join(folder, 'root');
  if (existsSync(join(folder, 'disk'))) return;
  await ensureRoot(root, { packages });
  if (globSync(join(root, 'boot/vmlinuz-*')).length === 0) await shell(installKernel, folder);
  await shell(makeInitrd, folder);
  copyFileSync(join(import.meta.dirname, 'boot.sh'), join(root, 'boot.sh'));
  await shell(makeDisk, root, join(folder, 'disk'), '12G');
}

/**
 * Runs `test.sh` from the directory `files` in the guest, with the product at /opt/trimast. Resolves to the script's
 * exit code and output. If the script left none, the code is 1 and the output is the guest's console. The guest is
 * cached in `folder` for later runs.
 */
export async function runInGuest(folder: string, files: string): Promise<{ code: number; log: string }> {
  mkdirSync(folder, { recursive: true });
  await makeGuest(folder);
  const share = join(folder, 'share');
  const product = join(folder, 'product');
  for (const old of [share, product]) rmSync(old, { recursive: true, force: true });
  for (const made of [share, product]) mkdirSync(made);
  for (const file of globSync(join(files, '*.{sh,yaml}'))) copyFileSync(file, join(share, basename(file)));
  await must(launcher, ['package', '--quick', '--out', join(folder, 'packages')]);
  const [archive] = globSync(join(folder, 'packages/*.tar.gz'));
  await must('tar', ['-C', product, '--strip-components=1', '-xzf', archive!]);
  await shell(makeDisk, product, join(folder, 'product.disk'), '400M');
  const [kernel] = globSync(join(folder, 'root/boot/vmlinuz-*'));
  const disk = (file: string) => ['-drive', `file=${join(folder, file)},if=virtio,format=raw,snapshot=on`];
  await must('qemu-system-x86_64', [
    ...['-accel', 'tcg,thread=multi', '-cpu', 'max', '-smp', '2', '-m', '4G'],
    ...['-nodefaults', '-no-reboot', '-display', 'none', '-serial', `file:${join(folder, 'console')}`],
    ...['-kernel', kernel!, '-initrd', join(folder, 'initrd')],
    ...['-append', 'console=ttyS0 panic=-1 mitigations=off cryptomgr.notests'],
    ...[...disk('disk'), ...disk('product.disk')],
    ...['-virtfs', `local,path=${share},mount_tag=host,security_model=none`],
  ]);
  const read = (file: string) => (existsSync(file) ? readFileSync(file, 'utf8') : '');
  const code = read(join(share, 'code')).trim();
  return { code: code === '' ? 1 : Number(code), log: read(join(share, 'log')) || read(join(folder, 'console')) };
}
