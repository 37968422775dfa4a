/** A whole cluster in one container of the Trimast image, for other projects' tests. */
import {
  AbstractStartedContainer,
  GenericContainer,
  type StartedTestContainer,
  type StopOptions,
  type StoppedTestContainer,
  Wait,
} from 'testcontainers';
import { readYaml, writeYaml } from '../../lib/yaml/index.ts';

const apiPort = 8443;
const startupTimeoutMs = 180_000;
const maxQuotedOutput = 4_000;
/**
 * The TLS server name to verify. Every master's certificate includes this name, but not the container engine's host
 * name.
 */
const serverName = 'kubernetes';

export class TrimastContainer extends GenericContainer {
  #masters = 3;
  #workers = 1;
  #isPrivileged = true;
  #upOptions: readonly string[] = [];

  constructor(image: string) {
    super(image);
    this.withExposedPorts(apiPort)
      .withWaitStrategy(Wait.forAll([Wait.forLogMessage(`The API is on port ${apiPort}.`), Wait.forListeningPorts()]))
      .withStartupTimeout(startupTimeoutMs);
  }

  withMasters(count: number): this {
    this.#masters = count;
    return this;
  }

  withWorkers(count: number): this {
    this.#workers = count;
    return this;
  }

  withSimulatedNodes(): this {
    return this.withoutPrivilegedMode().withUser('nobody');
  }

  withoutPrivilegedMode(): this {
    this.#isPrivileged = false;
    return this;
  }

  withUpOptions(...options: string[]): this {
    this.#upOptions = [...this.#upOptions, ...options];
    return this;
  }

  override async start(): Promise<StartedTrimastContainer> {
    if (this.#isPrivileged) this.withPrivilegedMode();
    this.withCommand(['cluster', `--masters=${this.#masters}`, `--workers=${this.#workers}`, ...this.#upOptions]);
    let output = '';
    const { logConsumer } = this;
    this.logConsumer = (stream) => {
      stream.on('data', (piece) => (output = `${output}${piece}`.slice(-maxQuotedOutput)));
      return logConsumer?.(stream);
    };
    const started = await super.start().catch((cause: Error) => {
      throw new Error(`the cluster did not start: ${cause.message}\n${output}`, { cause });
    });
    try {
      return new StartedTrimastContainer(started, await run(started, ['sh', '-c', 'cat "$TRIMAST_DIR/kubeconfig"']));
    } catch (error) {
      await started.stop();
      throw error;
    }
  }
}

export class StartedTrimastContainer extends AbstractStartedContainer {
  readonly #kubeconfig: string;

  constructor(started: StartedTestContainer, kubeconfig: string) {
    super(started);
    this.#kubeconfig = kubeconfig;
  }

  getKubeConfig(): string {
    const config = readYaml(this.#kubeconfig) as { clusters: { cluster: object }[] };
    const host = this.getHost().includes(':') ? `[${this.getHost()}]` : this.getHost();
    const server = `https://${host}:${this.getMappedPort(apiPort)}`;
    for (const { cluster } of config.clusters) Object.assign(cluster, { server, 'tls-server-name': serverName });
    return writeYaml(config);
  }

  trimast(...args: string[]): Promise<string> {
    return run(this, ['trimast', ...args]);
  }

  async getLeader(): Promise<string | undefined> {
    // Ignores the exit code, which only says whether the cluster is healthy.
    const { stdout, stderr } = await this.exec(['trimast', 'status', '--output=json']);
    if (!stdout.startsWith('{')) throw new Error(`trimast status: ${stderr.trim()}`);
    const { members } = JSON.parse(stdout) as { members: { name: string; leader?: boolean }[] };
    return members.find(({ leader }) => leader)?.name;
  }

  async killLeader(): Promise<string> {
    const leader = await this.getLeader();
    if (leader === undefined) throw new Error('the cluster has no leader to kill');
    await this.trimast('kill', leader);
    return leader;
  }

  async startMaster(name: string): Promise<void> {
    await this.trimast('start', name);
  }

  /**
   * Stops the cluster before the container. The pods' cgroups and the volumes' loop devices belong to the host's
   * kernel, and would otherwise outlive the container.
   */
  override async stop(options?: Partial<StopOptions>): Promise<StoppedTestContainer> {
    // Ignores a failure, because a container that has died must still be removed.
    await this.trimast('down', '--grace-period=0').catch(() => undefined);
    return super.stop(options);
  }
}

async function run(container: StartedTestContainer, command: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await container.exec(command);
  if (exitCode !== 0)
    throw new Error(`${command.join(' ')} exited with code ${exitCode}: ${(stderr || stdout).trim()}`);
  return stdout;
}
