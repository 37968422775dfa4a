/**
 * Runs leader loops against any Kubernetes API server. Unless leader election is off, it campaigns for a Lease, runs
 * the loops while it holds the Lease, and campaigns again after losing it. On SIGTERM or SIGINT it waits briefly for
 * the writes in flight and releases the Lease.
 */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { HttpClient } from '../../client/http-client.ts';
import { type ClusterAccess, loadKubeconfig } from '../../client/kubeconfig.ts';
import { type Election, LeaderElection, noElection } from '../../client/leader-election.ts';
import type { LeaderContext } from '../../client/types.ts';
import { createLogger, type Logger } from '../../lib/logger.ts';
import { startLoop } from '../../server/leader-loops.ts';
import { tidyUpAfterStart } from '../after-start.ts';
import { CliError, describeError } from '../cli-error.ts';
import { openHealthPort } from './health-port.ts';
import { LoopClients } from './loop-clients.ts';
import type { LoopOptions } from './loop-options.ts';
import { metricsReaders } from './metrics-readers.ts';

export interface LoopProgram {
  /** The component name in logs. */
  readonly name: string;
  /** The upstream component that this program replaces. */
  readonly standsFor: string;
  /** Whether each loop uses its upstream ServiceAccount. Defaults to false. */
  readonly ownAccounts?: boolean;
  /**
   * Starts the loops, which run until the context's signal aborts. It is called for each term of leadership, and again
   * if it fails.
   */
  start(context: LeaderContext, clients: LoopClients, logger: Logger): void | Promise<void>;
}

/** Runs until SIGTERM or SIGINT. @throws CliError for invalid options */
export async function runLoops(program: LoopProgram, options: LoopOptions): Promise<void> {
  const { name, standsFor, ownAccounts = false } = program;
  const logger = createLogger(name);
  const access = accessOf(options);
  const end = new AbortController();
  const stop = (signal: string) => {
    logger.info({ signal }, 'stopping');
    end.abort();
  };
  process.once('SIGTERM', stop);
  process.once('SIGINT', stop);
  // Uses a separate client, so that Lease renewals never queue behind the loops' requests.
  const own = new HttpClient(access, { program: standsFor, timeoutMs: options.leaderElectRenewDeadline / 2 });
  const election = electionOf(options, own, logger);
  const port = await openHealthPort({
    address: options.bindAddress,
    port: options.securePort,
    certFile: options.tlsCertFile,
    keyFile: options.tlsPrivateKeyFile,
    unready: () => own.raw('/version').then(() => undefined, describeError),
    mayReadMetrics: metricsReaders(own),
  });
  logger.info({ server: access.server, address: options.bindAddress, port: port.port }, 'started');
  tidyUpAfterStart();
  while (!end.signal.aborted && (await election.acquire(end.signal))) {
    const term = election.transitions;
    logger.info({ term }, 'leading: loops start');
    const leadership = new AbortController();
    const clients = new LoopClients({
      access,
      program: standsFor,
      mayWrite: () => election.isLeading,
      ownAccounts,
      logger,
    });
    const context: LeaderContext = {
      client: clients.client,
      clientOf: (account) => clients.clientOf(account),
      term,
      signal: leadership.signal,
    };
    void startLoop({ name, start: () => program.start(context, clients, logger) }, context, logger);
    await election.hold(end.signal);
    if (!end.signal.aborted) logger.warn({ holder: election.holder }, 'leadership lost: stopping the control loops');
    leadership.abort();
    await clients.close();
  }
  await election.release();
  await port.close();
  own.close();
  logger.info('stopped');
}

/** @throws CliError when there is no usable kubeconfig */
export function accessOf({ kubeconfig = process.env.KUBECONFIG }: LoopOptions): ClusterAccess {
  if (!kubeconfig) throw new CliError('no cluster is selected: pass --kubeconfig, or set KUBECONFIG', { exitCode: 2 });
  try {
    return loadKubeconfig(kubeconfig);
  } catch (cause) {
    throw new CliError(`the kubeconfig ${kubeconfig} cannot be used`, { cause, exitCode: 2 });
  }
}

function electionOf(options: LoopOptions, client: HttpClient, logger: Logger): Election {
  if (!options.leaderElect) return noElection;
  try {
    return new LeaderElection({
      client,
      lease: { namespace: options.leaderElectResourceNamespace, name: options.leaderElectResourceName },
      identity: `${hostname()}_${randomUUID()}`,
      times: {
        leaseDurationMs: options.leaderElectLeaseDuration,
        renewDeadlineMs: options.leaderElectRenewDeadline,
        retryPeriodMs: options.leaderElectRetryPeriod,
      },
      logger,
    });
  } catch (cause) {
    throw new CliError('the --leader-elect-* durations are invalid', { cause, exitCode: 2 });
  }
}
