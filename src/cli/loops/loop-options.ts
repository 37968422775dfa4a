/**
 * The options of the commands that run the controllers or the scheduler against an API server, named as in the upstream
 * Kubernetes components.
 */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { defaultElectionTimes } from '../../client/leader-election.ts';
import { durationFromText } from '../../lib/cel/time.ts';

export interface LoopOptions {
  readonly kubeconfig?: string | undefined;
  readonly leaderElect: boolean;
  readonly leaderElectResourceName: string;
  readonly leaderElectResourceNamespace: string;
  /** In milliseconds, like the next two fields. */
  readonly leaderElectLeaseDuration: number;
  readonly leaderElectRenewDeadline: number;
  readonly leaderElectRetryPeriod: number;
  readonly bindAddress: string;
  readonly securePort: number;
  readonly tlsCertFile?: string | undefined;
  readonly tlsPrivateKeyFile?: string | undefined;
}

const nanosPerMs = 1_000_000n;
const maxPort = 65_535;

/** `lease` is the default name of the Lease. */
export function addLoopOptions(command: Command, lease: string, port: number): Command {
  const { leaseDurationMs, renewDeadlineMs, retryPeriodMs } = defaultElectionTimes;
  const time = (flag: string, description: string, defaultMs: number) =>
    command.addOption(
      new Option(`${flag} <time>`, description).argParser(duration).default(defaultMs, `${defaultMs / 1_000}s`),
    );
  command
    .option('--kubeconfig <file>', 'kubeconfig with the cluster and credentials (default: $KUBECONFIG)')
    .addOption(
      new Option('--leader-elect [bool]', 'elect a leader, so that only one of several replicas is active')
        .argParser(yesOrNo)
        .preset('true')
        .default(true),
    )
    .option('--leader-elect-resource-name <name>', 'name of the Lease for leader election', lease)
    .option('--leader-elect-resource-namespace <name>', 'namespace of the Lease', 'kube-system');
  time(
    '--leader-elect-lease-duration',
    'how long after the last renewal of the Lease another replica may take over',
    leaseDurationMs,
  );
  time(
    '--leader-elect-renew-deadline',
    'how long the leader keeps working without renewing the Lease',
    renewDeadlineMs,
  );
  time('--leader-elect-retry-period', 'interval between attempts to acquire or renew the Lease', retryPeriodMs);
  return command
    .option('--bind-address <ip>', 'address that serves /healthz, /readyz and /metrics', '127.0.0.1')
    .addOption(
      new Option('--secure-port <n>', 'HTTPS port for /healthz, /readyz and /metrics; 0 picks a free port')
        .argParser(portNumber)
        .default(port),
    )
    .option('--tls-cert-file <file>', 'PEM certificate for --secure-port (default: generated at each start)')
    .option('--tls-private-key-file <file>', 'PEM private key for --tls-cert-file');
}

export function yesOrNo(text: string): boolean {
  if (text !== 'true' && text !== 'false') throw new InvalidArgumentError('expected true or false.');
  return text === 'true';
}

/** Parses a positive duration to milliseconds. */
export function duration(text: string): number {
  try {
    const ms = Number(durationFromText(text).nanos / nanosPerMs);
    if (ms > 0) return ms;
  } catch {
    // Falls through to the error below.
  }
  throw new InvalidArgumentError('expected a positive duration such as 15s.');
}

export function wholeNumber(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('expected a whole number.');
  return Number(text);
}

function portNumber(text: string): number {
  const value = wholeNumber(text);
  if (value > maxPort) throw new InvalidArgumentError('expected a port from 0 to 65535.');
  return value;
}
