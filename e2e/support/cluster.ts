/** A local test cluster, operated mainly as a user would: through `./trimast` and stock kubectl. */
import { execFile, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { hasFailed, noteFailure } from './failures.ts';

const run = promisify(execFile);
const launcher = resolve(import.meta.dirname, '../../trimast');
/** The minor versions that `findKubectls` looks for under the name `kubectl.1.NN`. */
const comparedMinors = [27, 30, 33, 35];
const maxOutputBytes = 64 * 1024 * 1024;

export interface Member {
  readonly name: string;
  readonly kind: 'master' | 'agent' | 'containerd' | 'lb' | string;
  readonly pid: number | undefined;
  readonly state?: string;
  readonly address: string;
  readonly ports: Record<string, number>;
  readonly leader?: boolean;
  readonly term?: number;
  readonly appliedRevision?: number;
  readonly stateHash?: string;
}

export interface ClusterStatus {
  readonly members: readonly Member[];
  readonly kubeconfig: string;
}

export interface Output {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export class Cluster {
  readonly dir: string;
  /** The duration of the last successful `up`. */
  upMs = 0;
  upOutput = '';
  #kubectlBinary = 'kubectl';

  constructor(dir = mkdtempSync(join(tmpdir(), 'trimast-e2e-'))) {
    this.dir = dir;
  }

  /** Runs `./trimast --dir DIR ARGS`. A non-zero exit code is returned, not thrown. */
  async trimast(...args: string[]): Promise<Output> {
    return execute(launcher, ['--dir', this.dir, ...args]);
  }

  /** Like `trimast`, but throws with the command's output if it fails. */
  async must(...args: string[]): Promise<string> {
    const output = await this.trimast(...args);
    if (output.code !== 0) {
      noteFailure();
      throw new Error(`trimast ${args.join(' ')} ended with ${output.code}:\n${output.stdout}${output.stderr}`);
    }
    return output.stdout;
  }

  async up(...args: string[]): Promise<void> {
    const startedMs = performance.now();
    this.upOutput = await this.must('up', ...args);
    this.upMs = performance.now() - startedMs;
  }

  /**
   * Stops the cluster and removes its directory. If a test or a `must` call has failed, the directory is kept for its
   * logs.
   */
  async destroy(): Promise<void> {
    if (hasFailed()) {
      console.error(`the cluster of the failed test is kept: logs are in ${join(this.dir, 'logs')}`);
      await this.must('down', '--grace-period', '0');
      return;
    }
    await this.must('down', '--purge');
    rmSync(this.dir, { recursive: true, force: true });
  }

  async status(): Promise<ClusterStatus> {
    return JSON.parse(await this.must('status', '-o', 'json'));
  }

  /** Returns the members as `status` reports them, but without starting a process. Use it for polling. */
  async members(): Promise<readonly Member[]> {
    const { openCluster } = await import('../../src/cli/local-cluster/open-cluster.ts');
    const { clusterStatus } = await import('../../src/cli/commands/status.ts');
    const { cluster, paths } = openCluster({ dir: this.dir });
    return (await clusterStatus(cluster, paths)).members.map((member) => ({ pid: undefined, ...member }));
  }

  async leader(): Promise<Member> {
    return waitFor('a leader', async () => (await this.members()).find((member) => member.leader));
  }

  /** The busybox image archive that `up` has built. */
  get busyboxArchive(): string {
    return join(this.dir, 'images', 'busybox.tar');
  }

  get kubeconfig(): string {
    return join(this.dir, 'kubeconfig');
  }

  /** Uses this kubectl from now on. */
  useKubectl(binary: string): void {
    this.#kubectlBinary = binary;
  }

  async tryKubectl(args: readonly string[], input?: string): Promise<Output> {
    return execute(this.#kubectlBinary, ['--kubeconfig', this.kubeconfig, ...args], input);
  }

  async kubectl(args: string, input?: string): Promise<string> {
    const output = await this.tryKubectl(args.split(' '), input);
    if (output.code !== 0)
      throw new Error(`kubectl ${args} ended with ${output.code}:\n${output.stdout}${output.stderr}`);
    return output.stdout;
  }

  async json<T = Record<string, never>>(args: string): Promise<T> {
    return JSON.parse(await this.kubectl(`${args} -o json`));
  }

  /** Starts a long-running kubectl. The caller must stop it. */
  spawnKubectl(args: readonly string[]) {
    return spawn(this.#kubectlBinary, ['--kubeconfig', this.kubeconfig, ...args], { stdio: ['pipe', 'pipe', 'pipe'] });
  }
}

async function execute(file: string, args: readonly string[], input?: string): Promise<Output> {
  const promise = run(file, args, { maxBuffer: maxOutputBytes, env: { ...process.env, NO_COLOR: '1' } });
  promise.child.stdin?.end(input ?? '');
  try {
    const { stdout, stderr } = await promise;
    return { code: 0, stdout, stderr };
  } catch (error) {
    const failure = error as { code?: number | string; stdout?: string; stderr?: string; message: string };
    if (typeof failure.code !== 'number') throw error;
    return { code: failure.code, stdout: failure.stdout ?? '', stderr: failure.stderr ?? '' };
  }
}

/**
 * Calls `probe` until it returns a value other than undefined or false, and also retries if it throws. After
 * `timeoutMs`, throws with the probe's last error, if any, as the cause.
 */
export async function waitFor<T>(
  what: string,
  probe: () => Promise<T | undefined | false>,
  timeoutMs = 60_000,
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  let lastError: unknown;
  for (;;) {
    try {
      const result = await probe();
      if (result !== undefined && result !== false) return result;
    } catch (error) {
      lastError = error;
    }
    if (performance.now() > deadlineMs) {
      throw new Error(`waited ${timeoutMs} ms in vain for ${what}`, { cause: lastError });
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

/**
 * Finds the kubectl binaries on this machine, by minor version. Looks on PATH, for `kubectl.1.NN` next to the resolved
 * binary (some SDKs install several), and in `TRIMAST_KUBECTL`, a colon-separated list of paths.
 */
export async function findKubectls(): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  const onPath = (process.env.PATH ?? '').split(':').map((folder) => join(folder, 'kubectl'));
  const candidates = [...onPath, ...(process.env.TRIMAST_KUBECTL ?? '').split(':').filter(Boolean)];
  for (const binary of onPath.filter((file) => existsSync(file))) {
    const folder = dirname(realpathSync(binary));
    candidates.push(...comparedMinors.map((minor) => join(folder, `kubectl.1.${minor}`)));
  }
  for (const binary of candidates) {
    try {
      const { stdout } = await run(binary, ['version', '--client', '-o', 'json']);
      const minor = String(JSON.parse(stdout).clientVersion.minor).replace('+', '');
      if (!found.has(minor)) found.set(minor, binary);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
  return found;
}

/** Returns the newest kubectl that `findKubectls` finds, or all of them if TRIMAST_FULL=1. */
export async function kubectlsUnderTest(): Promise<Map<string, string>> {
  const all = [...(await findKubectls())].sort(([a], [b]) => Number(a) - Number(b));
  return new Map(process.env.TRIMAST_FULL === '1' ? all : all.slice(-1));
}
