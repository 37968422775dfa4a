/**
 * Where everything of Trimast lies on a machine of its own, which `trimast init` or `trimast join` set up. A cluster of `trimast up` lies in one folder
 * instead (`../local-cluster/paths.ts`).
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type CertificateFiles, PkiDirectory } from '../../pki/pki-directory.ts';

export class MachinePaths {
  /** `/`; tests give another folder. */
  readonly root: string;

  constructor(root = '/') {
    this.root = root;
  }

  /** 0700, as every folder below that holds keys or data; on a master also open to its group (`../master-user/`). */
  get configDir(): string {
    return join(this.root, 'etc/trimast');
  }
  get masterConfig(): string {
    return join(this.configDir, 'master.json');
  }
  get agentConfig(): string {
    return join(this.configDir, 'agent.json');
  }
  get loadBalancerConfig(): string {
    return join(this.configDir, 'lb.json');
  }
  get containerdConfig(): string {
    return join(this.configDir, 'containerd.toml');
  }
  /** The administrator's; only masters have it. */
  get kubeconfig(): string {
    return join(this.configDir, 'kubeconfig');
  }
  /** Of the pod network, for containerd. */
  get cniConfDir(): string {
    return join(this.configDir, 'cni');
  }
  /** `NAME/hosts.toml` says how the registry NAME is reached. */
  get registriesDir(): string {
    return join(this.configDir, 'registries');
  }
  /** Pods that the worker runs by itself. */
  get manifestsDir(): string {
    return join(this.configDir, 'manifests');
  }

  get pkiDir(): string {
    return join(this.configDir, 'pki');
  }
  get caFile(): string {
    return join(this.pkiDir, 'ca.crt');
  }
  /** Masters only: they sign certificates. */
  get caKeyFile(): string {
    return join(this.pkiDir, 'ca.key');
  }
  /** Masters only, the same on all. */
  get serviceAccountKeyFile(): string {
    return join(this.pkiDir, 'service-account.key');
  }
  /** A master's identity, apart from its data: it outlives a lost disk. */
  identityKeyFile(master: string): string {
    return join(this.pkiDir, `${master}.identity.key`);
  }
  get frontProxyDir(): string {
    return join(this.pkiDir, 'front-proxy');
  }
  /** By which masters show aggregated API servers that they are masters; the same on all. */
  get frontProxy(): CertificateFiles {
    return new PkiDirectory(this.frontProxyDir).files('front-proxy');
  }

  get stateDir(): string {
    return join(this.root, 'var/lib/trimast');
  }
  get masterData(): string {
    return join(this.stateDir, 'master');
  }
  get agentData(): string {
    return join(this.stateDir, 'agent');
  }
  /** Images, containers and snapshots of the worker's own containerd. */
  get containerdData(): string {
    return join(this.stateDir, 'containerd');
  }
  /** Where backups go that name no other place. */
  get backupsDir(): string {
    return join(this.stateDir, 'backups');
  }
  /** Where collectors of logs look for those of containers. */
  get podLogsDir(): string {
    return join(this.root, 'var/log/pods');
  }
  /** Of programs that no systemd runs. */
  get logsDir(): string {
    return join(this.root, 'var/log/trimast');
  }

  /** Compiled code of a master that runs as its own user. Root never loads it. */
  get masterCompileCache(): string {
    return join(this.root, 'var/cache/trimast/compiled/master');
  }

  /** Gone with a reboot. */
  get runDir(): string {
    return join(this.root, 'run/trimast');
  }
  get containerdState(): string {
    return join(this.runDir, 'containerd');
  }
  get containerdSocket(): string {
    return join(this.runDir, 'containerd.sock');
  }
  /** Beside that folder: it outlives a reset. */
  get lockFile(): string {
    return join(this.root, 'run/trimast.lock');
  }

  /** This machine is a master of a cluster. */
  get isMaster(): boolean {
    return existsSync(this.masterConfig);
  }
  /** This machine runs pods. */
  get isWorker(): boolean {
    return existsSync(this.agentConfig);
  }
}
