/**
 * Builds the Debian package: the program in /usr/lib/trimast, the command, shell completions and a needrestart setting.
 * The maintainer scripts are in `debian/`.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeCompletions } from './completions.ts';
import { type Architecture, installProgram, type PackageOptions } from './program-folder.ts';
import { must } from './run.ts';

export const debianArchitectures: Readonly<Record<Architecture, string>> = { x64: 'amd64', arm64: 'arm64' };

/**
 * The packages that every machine gets, such as Node.js' libraries, `ip` for a master's virtual IP, and the tools for
 * local volumes and their backups. Masters also check for glibc 2.34 when they start.
 */
export const depends = [
  'libc6 (>= 2.28)',
  'libstdc++6',
  'libgcc-s1',
  'libatomic1',
  'iproute2',
  'e2fsprogs',
  'mount',
  'passwd',
  'restic',
];
/**
 * The packages that workers and `trimast up` use, but masters do not. The launcher's `find_missing` checks for all of
 * these except the two WireGuard packages.
 */
export const recommends = [
  'containerd',
  'runc',
  'containernetworking-plugins',
  'nftables',
  'util-linux',
  'conntrack',
  'busybox-static',
  'wireguard-tools',
  'wireguard-go',
];

/**
 * This configuration file keeps needrestart from restarting all masters together after a parallel upgrade of the
 * package.
 */
export const needrestartFile = '/etc/needrestart/conf.d/trimast.conf';

/** Adds the files that the Debian package and the RPM share outside the program: for needrestart, and the manual. */
export function installHostFiles(root: string): void {
  cpSync(join(import.meta.dirname, 'debian/needrestart.conf'), join(root, needrestartFile));
  mkdirSync(join(root, 'usr/share/doc/trimast'), { recursive: true });
  symlinkSync('../../../lib/trimast/docs', join(root, 'usr/share/doc/trimast/manual'));
}

/**
 * Builds the Debian package as `file`. `program` is the output of `makeProgramFolder`.
 *
 * @throws Error if dpkg-deb is missing or fails
 */
export async function makeDebianPackage(program: string, file: string, options: PackageOptions): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'trimast-deb-'));
  try {
    mkdirSync(join(root, 'DEBIAN'));
    installProgram(program, root);
    installHostFiles(root);
    cpSync(join(program, 'LICENSE'), join(root, 'usr/share/doc/trimast/copyright'));
    await writeCompletions(root);
    writeFileSync(join(root, 'DEBIAN/conffiles'), `${needrestartFile}\n`);
    const size = (await must('du', ['-sk', '--exclude=DEBIAN', root])).split('\t')[0];
    const control = [
      'Package: trimast',
      `Version: ${options.version}`,
      `Architecture: ${debianArchitectures[options.architecture]}`,
      'Maintainer: Trimast <trimast@localhost>',
      `Installed-Size: ${size}`,
      `Depends: ${depends.join(', ')}`,
      `Recommends: ${recommends.join(', ')}`,
      'Suggests: kubernetes-client',
      'Section: admin',
      'Priority: optional',
      'Description: Kubernetes-compatible, highly available control plane',
      ' Masters that replicate the state of a cluster with Raft, and the',
      ' agent of the machines that run pods. Only workers need the recommended',
      ' packages.',
    ];
    writeFileSync(join(root, 'DEBIAN/control'), `${control.join('\n')}\n`);
    for (const script of ['postinst', 'prerm', 'postrm'])
      cpSync(join(import.meta.dirname, 'debian', script), join(root, 'DEBIAN', script));
    const compression = options.isQuick ? ['-Zzstd', '-z1'] : ['-Zxz', '-z6'];
    await must('dpkg-deb', ['--root-owner-group', ...compression, '--build', root, file]);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}
