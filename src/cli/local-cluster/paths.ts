/**
 * The paths of a local cluster. Everything is in its directory, except for containerd's runtime files (`runtimeDir`).
 */

import { createHash } from 'node:crypto';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { type CertificateFiles, PkiDirectory } from '../../pki/pki-directory.ts';
import { canonical, isPackage, repositoryRoot } from '../host/program-paths.ts';

/** An installed package keeps its cluster in the home directory, not in the installation. */
export const defaultDir = join(isPackage ? homedir() : repositoryRoot, '.trimast');

/** The longest cluster directory that leaves space for `/run/worker-99/cri.sock.ttrpc` within the socket path limit. */
const longestDirForSockets = 76;

export class ClusterPaths {
  /** Absolute and without symbolic links, so that two spellings of a directory are the same cluster. */
  readonly dir: string;

  constructor(dir: string) {
    this.dir = canonical(resolve(dir));
  }

  /** The hexadecimal hash of the directory. Its first six digits are the cluster ID. */
  get hash(): string {
    return createHash('sha256').update(this.dir).digest('hex');
  }

  get clusterFile(): string {
    return join(this.dir, 'cluster.json');
  }
  get lockFile(): string {
    return join(this.dir, 'lock');
  }
  get pkiDir(): string {
    return join(this.dir, 'pki');
  }
  /** A master's identity key. It is stored apart from the data, so that it survives the loss of the data directory. */
  identityKeyFile(master: string): string {
    return join(this.pkiDir, `${master}.identity.key`);
  }
  get caFile(): string {
    return join(this.pkiDir, 'ca.crt');
  }
  get caKeyFile(): string {
    return join(this.pkiDir, 'ca.key');
  }
  /** The separate CA and client certificate with which masters authenticate to aggregated API servers. */
  get frontProxy(): CertificateFiles {
    return new PkiDirectory(join(this.pkiDir, 'front-proxy')).files('front-proxy');
  }
  get configDir(): string {
    return join(this.dir, 'config');
  }
  /** `HOST/hosts.toml` says how a registry is reached. */
  get registriesDir(): string {
    return join(this.configDir, 'registries');
  }
  get kubeconfig(): string {
    return join(this.dir, 'kubeconfig');
  }
  get runDir(): string {
    return join(this.dir, 'run');
  }
  get logsDir(): string {
    return join(this.dir, 'logs');
  }
  /** The default backup target. */
  get backupsDir(): string {
    return join(this.dir, 'backups');
  }
  get dataDir(): string {
    return join(this.dir, 'data');
  }

  configFile(member: string, extension = 'json'): string {
    return join(this.configDir, `${member}.${extension}`);
  }
  logFile(member: string): string {
    return join(this.logsDir, `${member}.log`);
  }
  /** The directory of a worker's static pod manifests. */
  manifests(worker: string): string {
    return join(this.dir, 'manifests', worker);
  }
  memberData(member: string): string {
    return join(this.dataDir, member);
  }

  /**
   * Holds the mounts and tasks of the workers' containerds. It is outside the cluster's directory, which may be closed
   * to everyone but root, because pods in user namespaces must traverse it.
   */
  get runtimeDir(): string {
    return `/run/trimast-${this.hash.slice(0, 6)}`;
  }
  containerdState(worker: string): string {
    return join(this.runtimeDir, worker);
  }
  /** A socket path has at most 107 bytes, so a cluster in a deep directory keeps the socket in `runtimeDir`. */
  containerdSocket(worker: string): string {
    const isShort = this.dir.length <= longestDirForSockets;
    return join(isShort ? this.runDir : this.runtimeDir, worker, 'cri.sock');
  }
  cniConfDir(worker: string): string {
    return join(this.configDir, `${worker}-cni`);
  }
  /** Used only with a third-party pod network, which installs its plugins there. */
  cniBinDir(worker: string): string {
    return join(this.configDir, `${worker}-cni-bin`);
  }
}
