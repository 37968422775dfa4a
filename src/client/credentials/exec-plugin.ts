/**
 * Kubernetes' credential plugins (`exec` in a kubeconfig): a program prints an ExecCredential, valid until it expires
 * or is rejected.
 */
import { resolve } from 'node:path';
import { isatty } from 'node:tty';
import { tryProgram } from '../../lib/process/run-program.ts';
import type { CredentialSource, Credentials } from './source.ts';

const apiVersions = ['client.authentication.k8s.io/v1', 'client.authentication.k8s.io/v1beta1'];
const interactiveModes = ['Never', 'IfAvailable', 'Always'];
/** The time limit for one run of the plugin, long enough for a sign-in in a browser. */
const timeoutMs = 5 * 60_000;
const maxOutputBytes = 1024 * 1024;

export interface ExecConfig {
  readonly apiVersion?: string;
  readonly command?: string;
  readonly args?: readonly string[] | null;
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null;
  readonly installHint?: string;
  readonly provideClusterInfo?: boolean;
  readonly interactiveMode?: string;
}

interface ExecCredential {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly status?: {
    readonly token?: string;
    readonly clientCertificateData?: string;
    readonly clientKeyData?: string;
    readonly expirationTimestamp?: string | null;
  };
}

export class ExecPlugin implements CredentialSource {
  readonly #config: ExecConfig;
  readonly #command: string;
  readonly #cluster: object;
  #cached: { readonly credentials: Credentials; readonly expiresAtMs: number } | undefined;
  #running: Promise<Credentials> | undefined;

  /**
   * @param directory The kubeconfig's directory. A command that contains a slash is relative to it.
   * @param cluster Passed to plugins that set `provideClusterInfo`.
   * @throws Error for an invalid configuration
   */
  constructor(config: ExecConfig, directory: string, cluster: object) {
    const { command, apiVersion = '', interactiveMode = 'IfAvailable' } = config;
    if (!command) throw new Error('kubeconfig: exec.command is not set');
    if (!apiVersions.includes(apiVersion))
      throw new Error(`kubeconfig: exec.apiVersion is "${apiVersion}", but must be ${apiVersions.join(' or ')}`);
    if (!interactiveModes.includes(interactiveMode))
      throw new Error(`kubeconfig: exec.interactiveMode must be one of ${interactiveModes.join(', ')}`);
    this.#config = config;
    this.#command = command.includes('/') ? resolve(directory, command) : command;
    this.#cluster = cluster;
  }

  async get(): Promise<Credentials> {
    if (this.#cached && Date.now() < this.#cached.expiresAtMs) return this.#cached.credentials;
    // Concurrent requests share one run.
    this.#running ??= this.#fetch().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  reject(used: Credentials): void {
    if (used === this.#cached?.credentials) this.#cached = undefined;
  }

  async #fetch(): Promise<Credentials> {
    try {
      this.#cached = parseOutput(await this.#run(), this.#config.apiVersion);
      return this.#cached.credentials;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const problem = code === 'ENOENT' ? `not found. ${this.#config.installHint ?? 'Install it.'}` : message;
      throw new Error(`credential plugin ${this.#command}: ${problem}`);
    }
  }

  async #run(): Promise<string> {
    const { apiVersion, args, env, provideClusterInfo, interactiveMode } = this.#config;
    const interactive = interactiveMode !== 'Never' && isatty(0);
    if (interactiveMode === 'Always' && !interactive) throw new Error('it needs a terminal (interactiveMode: Always)');
    const spec = { interactive, ...(provideClusterInfo && { cluster: this.#cluster }) };
    const result = await tryProgram(this.#command, args ?? [], {
      timeoutMs,
      maxOutputBytes,
      sparesDescendants: true,
      // The request fails at the limit, even if the plugin cannot be killed.
      mayHangInKernel: true,
      stdio: [interactive ? 'inherit' : 'ignore', 'pipe', 'inherit'],
      env: {
        ...process.env,
        ...Object.fromEntries((env ?? []).map(({ name, value }) => [name, value])),
        KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion, kind: 'ExecCredential', spec }),
      },
    });
    if (result.startError) throw result.startError;
    if (result.isTruncated) throw new Error(`it printed more than ${maxOutputBytes} bytes`);
    if (result.stoppedBy) throw new Error(`it did not finish within ${timeoutMs} ms`);
    if (result.code !== 0) throw new Error(`it failed with ${result.signal ?? `exit code ${result.code}`}`);
    return result.stdout;
  }
}

/** Parses the plugin's ExecCredential. Errors never quote the output, which may hold a secret. */
function parseOutput(text: string, apiVersion: string | undefined): { credentials: Credentials; expiresAtMs: number } {
  let output: ExecCredential | null;
  try {
    output = JSON.parse(text) as ExecCredential | null;
  } catch {
    throw new Error('its output is not JSON');
  }
  if (output?.kind !== 'ExecCredential' || output.apiVersion !== apiVersion)
    throw new Error(`its output is not an ExecCredential with apiVersion ${apiVersion}`);
  const { token, clientCertificateData: cert, clientKeyData: key, expirationTimestamp } = output.status ?? {};
  if (!cert !== !key) throw new Error('it returned only one of clientCertificateData and clientKeyData');
  if (!token && !cert) throw new Error('it returned neither a token nor a certificate');
  const expiresAtMs = expirationTimestamp ? Date.parse(expirationTimestamp) : Number.POSITIVE_INFINITY;
  if (Number.isNaN(expiresAtMs)) throw new Error('its expirationTimestamp is not a valid timestamp');
  return { credentials: { token: token || undefined, cert: cert || undefined, key: key || undefined }, expiresAtMs };
}
