/** Where everything of a cluster lies: in its folder, but for the mounts of its containers. */

import { createHash } from 'node:crypto';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { type CertificateFiles, PkiDirectory } from '../../pki/pki-directory.ts';
import { canonical, isPackage, repositoryRoot } from '../host/program-paths.ts';

/** An installed program's folder is not for data. */
export const defaultDir = join(isPackage ? homedir() : repositoryRoot, '.trimast');

/** Leaves room for `/run/worker-99/cri.sock.ttrpc`. */
const longestDirForSockets = 76;

export class ClusterPaths {
  /** Absolute, without symbolic links: two spellings of a folder are the same cluster. */
  readonly dir: string;

  constructor(dir: string) {
    this.dir = canonical(resolve(dir));
  }

  /** Hexadecimal; the first six digits are the cluster's id. */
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
  /** A master's identity, apart from its data: it outlives a lost disk. */
  identityKeyFile(master: string): string {
    return join(this.pkiDir, `${master}.identity.key`);
  }
  get caFile(): string {
    return join(this.pkiDir, 'ca.crt');
  }
  get caKeyFile(): string {
    return join(this.pkiDir, 'ca.key');
  }
  /** By which masters show aggregated API servers that they are masters: a CA and a certificate of their own. */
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
  /** Where backups go that name no other place. */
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
  /** Pods that a worker runs by itself. */
  manifests(worker: string): string {
    return join(this.dir, 'manifests', worker);
  }
  memberData(member: string): string {
    return join(this.dataDir, member);
  }

  /**
   * Where mounts and tasks of the workers' containerds lie. Not in the cluster's folder: pods with users of their own reach their files through it, and
   * that folder may be closed to everybody but root.
   */
  get runtimeDir(): string {
    return `/run/trimast-${this.hash.slice(0, 6)}`;
  }
  containerdState(worker: string): string {
    return join(this.runtimeDir, worker);
  }
  /** Its path has at most 107 bytes: that of a cluster in a deep folder lies beside the mounts. */
  containerdSocket(worker: string): string {
    const isShort = this.dir.length <= longestDirForSockets;
    return join(isShort ? this.runDir : this.runtimeDir, worker, 'cri.sock');
  }
  cniConfDir(worker: string): string {
    return join(this.configDir, `${worker}-cni`);
  }
  /** Only for a worker with another pod network, which installs its plugins there. */
  cniBinDir(worker: string): string {
    return join(this.configDir, `${worker}-cni-bin`);
  }
}
