/**
 * Pods outlive their agent, except when the host shuts down. systemd stops the agent before containerd and the network,
 * and waits for it, so the agent gives pods their grace period then.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { systemClock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { createCriRuntime } from '../runtime/cri/cri-runtime.ts';
import { stopPods } from './stop-pods.ts';

/** With the critical pods' share, this fits in `TimeoutStopSec` of the agent's unit. */
const maxGraceMs = 300_000;
const askTimeoutMs = 10_000;

export interface HostShutdownOptions {
  /** containerd's. */
  readonly socket: string;
  readonly podsRoot: string;
  readonly nodeAddress: string;
  /** Called before any pod is stopped. */
  readonly onShutdown?: () => void;
  readonly logger: Logger;
}

/** Never rejects. The pod workers must have stopped. */
export async function stopPodsOnHostShutdown(options: HostShutdownOptions): Promise<void> {
  const { socket, podsRoot, nodeAddress, logger } = options;
  if (!(await isHostShuttingDown())) return;
  logger.info('the host shuts down: stopping pods');
  const runtime = createCriRuntime(socket, logger);
  try {
    options.onShutdown?.();
    const count = await stopPods({
      runtime,
      clock: systemClock,
      podsRoot,
      nodeAddress,
      maxGraceMs,
      onWaiting: (pods, leftMs) => logger.info({ pods, leftMs: Math.round(leftMs) }, 'waiting for pods to exit'),
      onProblem: (pod, reason) => logger.warn({ pod, reason }, 'pod not stopped in order'),
    });
    logger.info({ count }, 'pods stopped');
  } catch (err) {
    logger.error({ err }, 'pods not stopped: the shutdown will kill them');
  } finally {
    runtime.close();
  }
}

/** False without systemd, and when it does not answer. */
async function isHostShuttingDown(): Promise<boolean> {
  if (!existsSync('/run/systemd/system')) return false;
  // The exit code is not 0 in any state but "running".
  return new Promise((resolve) => {
    execFile('systemctl', ['is-system-running'], { timeout: askTimeoutMs }, (_, state) =>
      resolve(state.trim() === 'stopping'),
    );
  });
}
