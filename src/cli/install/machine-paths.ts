/**
 * The paths of Trimast on a host that `trimast init` or `trimast join` set up. A local cluster uses one directory
 * instead (`../local-cluster/paths.ts`).
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type CertificateFiles, PkiDirectory } from '../../pki/pki-directory.ts';

export class MachinePaths {
  /** `/`, except in tests. */
  readonly root: string;

  constructor(root = '/') {
    this.root = root;
  }

  /**
   * Has mode 0700, because it holds keys. If the master runs as its own user, it is also open to that user's group
   * (`../master-user/`).
   */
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
  /** Exists until `init --config` has admitted the other hosts (`unattended/admission.ts`). */
  get admissionFile(): string {
    return join(this.configDir, 'admission.json');
  }
  /** The administrator's kubeconfig, which only masters have. */
  get kubeconfig(): string {
    return join(this.configDir, 'kubeconfig');
  }
  /** The CNI configuration of the pod network, which containerd reads. */
  get cniConfDir(): string {
    return join(this.configDir, 'cni');
  }
  /** `NAME/hosts.toml` says how the registry NAME is reached. */
  get registriesDir(): string {
    return join(this.configDir, 'registries');
  }
  /** The manifests of static pods. */
  get manifestsDir(): string {
    return join(this.configDir, 'manifests');
  }

  get pkiDir(): string {
    return join(this.configDir, 'pki');
  }
  get caFile(): string {
    return join(this.pkiDir, 'ca.crt');
  }
  /** The CA key, which only masters have. */
  get caKeyFile(): string {
    return join(this.pkiDir, 'ca.key');
  }
  /** Only masters have this key, and it is the same on all. */
  get serviceAccountKeyFile(): string {
    return join(this.pkiDir, 'service-account.key');
  }
  /** A master's identity key. It is stored apart from the data, so that it survives the loss of the data disk. */
  identityKeyFile(master: string): string {
    return join(this.pkiDir, `${master}.identity.key`);
  }
  get frontProxyDir(): string {
    return join(this.pkiDir, 'front-proxy');
  }
  /** The client certificate with which masters authenticate to aggregated API servers. */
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
  /** The default backup target. */
  get backupsDir(): string {
    return join(this.stateDir, 'backups');
  }
  /** The standard location where log collectors find container logs. */
  get podLogsDir(): string {
    return join(this.root, 'var/log/pods');
  }
  /** The logs of services that do not run under systemd, and the audit log of a hardened master. */
  get logsDir(): string {
    return join(this.root, 'var/log/trimast');
  }

  /** Compiled code of a master that runs as its own user. Root never loads it. */
  get masterCompileCache(): string {
    return join(this.root, 'var/cache/trimast/compiled/master');
  }

  /** Runtime files, which a reboot discards. */
  get runDir(): string {
    return join(this.root, 'run/trimast');
  }
  get containerdState(): string {
    return join(this.runDir, 'containerd');
  }
  get containerdSocket(): string {
    return join(this.runDir, 'containerd.sock');
  }
  /** This file is outside `runDir`, so that it survives a reset. */
  get lockFile(): string {
    return join(this.root, 'run/trimast.lock');
  }

  /** Whether this host has a master's configuration file. */
  get isMaster(): boolean {
    return existsSync(this.masterConfig);
  }
  /** Whether this host has an agent's configuration file. */
  get isWorker(): boolean {
    return existsSync(this.agentConfig);
  }
}
