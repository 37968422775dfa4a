/** Chooses the cluster that a command acts on, from its options, the environment and the host. Pure. */
import { CliError } from '../cli-error.ts';

export interface ClusterOptions {
  /** The directory of a local cluster. */
  readonly dir?: string | undefined;
  /** An administrator's kubeconfig. */
  readonly kubeconfig?: string | undefined;
}

export interface Surroundings {
  /** `TRIMAST_DIR`. */
  readonly dir: string | undefined;
  /** `KUBECONFIG`: a colon-separated list of files, which are merged. */
  readonly kubeconfig: string | undefined;
  /** The directory in which `up` creates a cluster by default. */
  readonly defaultDir: string;
  readonly hasDefaultCluster: boolean;
  /** This host's role according to /etc/trimast. `closed` means that only root may read that directory. */
  readonly machine: 'master' | 'worker' | 'closed' | undefined;
}

export type Choice =
  | { readonly kind: 'folder'; readonly dir: string }
  | { readonly kind: 'machine' }
  | { readonly kind: 'kubeconfig'; readonly file: string };

/** @throws CliError that says what to type instead */
export function chooseCluster(options: ClusterOptions, around: Surroundings): Choice {
  if (options.dir !== undefined && options.kubeconfig !== undefined)
    throw new CliError('--dir and --kubeconfig both select a cluster: pass only one of them', { exitCode: 2 });
  if (options.dir !== undefined) return { kind: 'folder', dir: options.dir };
  if (options.kubeconfig !== undefined) return { kind: 'kubeconfig', file: options.kubeconfig };
  if (around.dir) return { kind: 'folder', dir: around.dir };
  if (around.hasDefaultCluster) return { kind: 'folder', dir: around.defaultDir };
  if (around.machine === 'master') return { kind: 'machine' };
  const files = around.kubeconfig?.split(':').filter((part) => part !== '') ?? [];
  if (files.length > 0) return { kind: 'kubeconfig', file: files.join(':') };
  if (around.machine === 'closed')
    throw new CliError(
      'this machine belongs to a cluster, but only root may read /etc/trimast: run the command as root, or pass --kubeconfig FILE',
    );
  if (around.machine === 'worker')
    throw new CliError(
      'this machine is a worker, which has no administrator credentials: run the command on a master, or pass --kubeconfig FILE',
    );
  throw new CliError(
    `no cluster in ${around.defaultDir}: create one with "trimast up", select another directory with --dir, or pass --kubeconfig FILE for a cluster on other machines`,
  );
}
