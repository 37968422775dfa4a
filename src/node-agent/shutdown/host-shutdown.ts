/**
 * Stops the pods when the host shuts down. In every other case, pods keep running when the agent exits. systemd stops
 * the agent before containerd and the network, and waits for it, so the agent can give pods their grace period.
 */
import { existsSync } from 'node:fs';
import { sleep } from '../../lib/async/sleep.ts';
import { systemClock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { tryProgram } from '../../lib/process/run-program.ts';
import { createCriRuntime } from '../runtime/cri/cri-runtime.ts';
import { stopPods } from './stop-pods.ts';

/**
 * The cap on pods' grace periods. Together with the extra time for critical pods, it fits in `TimeoutStopSec` of the
 * agent's unit.
 */
const maxGraceMs = 300_000;
const askTimeoutMs = 10_000;
/**
 * How long to wait for a master to confirm that the pods are not ready. The pods are then stopped even without a
 * confirmation.
 */
const reportTimeoutMs = 5_000;

export interface HostShutdownOptions {
  /** containerd's socket. */
  readonly socket: string;
  readonly podsRoot: string;
  readonly nodeAddress: string;
  /** Called before any pod is stopped. */
  readonly onShutdown?: () => void;
  /**
   * Stops the pod workers, and reports the node and its pods as not ready. `reported` resolves when a master has stored
   * that.
   */
  readonly withdraw?: () => Promise<{ readonly reported: Promise<void> }>;
  readonly logger: Logger;
}

/**
 * Stops all pods gracefully if the host is shutting down, and otherwise does nothing. Never rejects. If `withdraw` is
 * not given, the caller must stop the pod workers first.
 */
export async function stopPodsOnHostShutdown(options: HostShutdownOptions): Promise<void> {
  const { socket, podsRoot, nodeAddress, logger } = options;
  if (!(await isHostShuttingDown())) return;
  logger.info('the host is shutting down: stopping pods');
  const runtime = createCriRuntime(socket, logger);
  try {
    options.onShutdown?.();
    const { reported } = (await options.withdraw?.()) ?? {};
    if (reported && !(await Promise.race([reported.then(() => true), sleep(reportTimeoutMs).then(() => false)])))
      logger.warn('no master has confirmed that the pods are not ready: stopping them anyway');
    const count = await stopPods({
      runtime,
      clock: systemClock,
      podsRoot,
      nodeAddress,
      maxGraceMs,
      onWaiting: (pods, leftMs) => logger.info({ pods, leftMs: Math.round(leftMs) }, 'waiting for pods to exit'),
      onProblem: (pod, reason) => logger.warn({ pod, reason }, 'a problem occurred while stopping the pod'),
    });
    logger.info({ count }, 'pods stopped');
  } catch (err) {
    logger.error({ err }, 'cannot stop the pods; the shutdown will kill those that still run');
  } finally {
    runtime.close();
  }
}

/** Whether systemd reports that the host is stopping. False without systemd, or if it does not respond. */
async function isHostShuttingDown(): Promise<boolean> {
  if (!existsSync('/run/systemd/system')) return false;
  // The exit code is ignored, because it is non-zero in every state but "running".
  const { stdout } = await tryProgram('systemctl', ['is-system-running'], { timeoutMs: askTimeoutMs });
  return stdout.trim() === 'stopping';
}
