/**
 * Installs the programs that only tests need, and adds their paths to this process's environment. Debian packages are
 * installed system-wide, which needs root. Pinned versions from conda-forge and PyPI go into node_modules/.cache. A
 * failed installation is printed; the tests that need the program then fail or appear as unexpected skips.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { installConda, installGo, installOnce, isOnPath, kubernetesVersion } from './install-once.ts';

type DebianTool = readonly [program: string, debianPackage: string];

const gateTools: readonly DebianTool[] = [
  ['docker-registry', 'docker-registry'],
  ['skopeo', 'skopeo'],
  ['dockerd', 'docker.io'],
  ['chromium', 'chromium'],
  ['openssl', 'openssl'],
  ['ps', 'procps'],
  ['cc', 'build-essential'],
  ['restic', 'restic'],
  ['mkfs.xfs', 'xfsprogs'],
  ['gpg', 'gpg'],
  ['gpg-agent', 'gpg-agent'],
  ['gpgv', 'gpgv'],
  ['apt-ftparchive', 'apt-utils'],
  // The workers of released versions need it.
  ['catatonit', 'catatonit'],
  // The root file systems of the test machines are copied from this host's packages, so the host needs systemd and
  // D-Bus.
  ['init', 'systemd-sysv'],
  ['dbus-daemon', 'dbus'],
];
const fullTools: readonly DebianTool[] = [
  ['bird', 'bird2'],
  ['debootstrap', 'debootstrap'],
  ['pg_ctlcluster', 'postgresql'],
  ['patroni', 'patroni'],
  ['javac', 'default-jdk-headless'],
  ['mvn', 'maven'],
  ['rpmbuild', 'rpm'],
  ['mmdebstrap', 'mmdebstrap'],
  ['zsh', 'zsh'],
  ['fish', 'fish'],
  ['wg', 'wireguard-tools'],
  ['wireguard-go', 'wireguard-go'],
  ['tcpdump', 'tcpdump'],
  ['qemu-system-x86_64', 'qemu-system-x86'],
  ['qemu-img', 'qemu-utils'],
  ['eatmydata', 'eatmydata'],
  ['ssh', 'openssh-client'],
];
const helmVersion = '3.19.0';
const grpcVersion = '1.76.0';
const seaweedVersion = '4.18';
/** Volume backups are tested with this version of restic and with Debian's older one, which is on PATH. */
const newResticVersion = '0.18.1';

const policyFile = '/usr/sbin/policy-rc.d';

export function installTestTools(full: boolean): void {
  const kubectl = installConda('kubernetes-client', kubernetesVersion);
  if (kubectl) process.env.PATH += `:${kubectl}`;
  const helm = installConda('kubernetes-helm', helmVersion);
  if (helm) process.env.TRIMAST_HELM ??= join(helm, 'helm');
  // Debian's kubectl is old, so it is installed only if no other is on PATH.
  installDebian([...gateTools, ['kubectl', 'kubernetes-client']]);
  if (full) installFullTools();
}

function installFullTools(): void {
  installDebian(fullTools);
  // Patroni's etcd client needs these, but its package does not depend on them.
  if (spawnSync('/usr/bin/python3', ['-c', 'import etcd, idna']).status !== 0)
    installPackages(['python3-etcd', 'python3-idna']);
  if (isOnPath('mvn')) process.env.TRIMAST_MAVEN ??= 'mvn';
  if (installGo()) process.env.TRIMAST_GO ??= 'go';
  const seaweed = isOnPath('weed') ? undefined : installConda('seaweedfs', seaweedVersion);
  if (seaweed) process.env.PATH += `:${seaweed}`;
  const restic = installConda('restic', newResticVersion);
  if (restic) process.env.TRIMAST_NEW_RESTIC ??= join(restic, 'restic');
  const servers = installConda('kubernetes-server', kubernetesVersion);
  if (servers) process.env.TRIMAST_KUBERNETES_BIN ??= servers;
  if (spawnSync('python3', ['-c', 'import ensurepip']).status !== 0) installPackages(['python3-venv']);
  const python = installOnce(`grpcio-tools-${grpcVersion}`, (prefix) => [
    ['python3', '-m', 'venv', prefix],
    [
      join(prefix, 'bin/pip'),
      'install',
      '--only-binary=:all:',
      `grpcio==${grpcVersion}`,
      `grpcio-tools==${grpcVersion}`,
    ],
  ]);
  if (python) process.env.TRIMAST_PYTHON ??= join(python, 'python');
}

function installDebian(tools: readonly DebianTool[]): void {
  installPackages(tools.filter(([program]) => !isOnPath(program)).map(([, name]) => name));
}

function installPackages(packages: readonly string[]): void {
  if (packages.length === 0) return;
  if (process.getuid?.() !== 0 || !isOnPath('apt-get')) {
    console.log(`cannot install Debian packages without root and apt-get: ${packages.join(' ')}`);
    return;
  }
  console.log(`installing Debian packages for the tests: ${packages.join(' ')}`);
  // Keeps Debian from starting the services that it installs, because the tests start their own instances.
  const hasPolicy = existsSync(policyFile);
  if (!hasPolicy) writeFileSync(policyFile, '#!/bin/sh\nexit 101\n', { mode: 0o755 });
  try {
    const install = () => apt('install', '-y', '--no-install-recommends', ...packages);
    if (!install()) {
      apt('update');
      install();
    }
  } finally {
    if (!hasPolicy) rmSync(policyFile, { force: true });
  }
}

function apt(...args: string[]): boolean {
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  const result = spawnSync('apt-get', ['-q', ...args], { env, encoding: 'utf8' });
  if (result.status !== 0) console.log(`apt-get ${args.join(' ')} failed:\n${result.stderr}`);
  return result.status === 0;
}
