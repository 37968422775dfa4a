/** Stands in for `src/lb/health-check.ts`, which the leader uses to poll the other masters' `/readyz`. */
import { isReason } from '../../../src/api/status.ts';
import type { Health, HealthCheckOptions } from '../../../src/lb/health-check.ts';
import { request } from '../runtime/connection.ts';
import { currentHost, sleep } from '../runtime/host.ts';

export function startHealthCheck({ host, intervalMs, timeoutMs, onResult }: HealthCheckOptions): () => void {
  const master = currentHost().world.masters.find(({ address }) => address === host)!;
  const readyz = async (): Promise<Health> => {
    if (!master.plane) return { state: 'unreachable', reason: 'it does not listen yet' };
    const reason = master.plane.serving.staleReason();
    return reason === undefined ? { state: 'ready', reason: '' } : { state: 'unready', reason };
  };
  const failed = (error: Error): Health => ({
    state: isReason(error, 'Timeout') ? 'late' : 'unreachable',
    reason: error.message,
  });
  let isStopped = false;
  const poll = async () => {
    while (!isStopped) {
      const health = await request(master, timeoutMs, readyz).catch(failed);
      if (!isStopped) onResult(health);
      await sleep(intervalMs);
    }
  };
  void poll();
  return () => {
    isStopped = true;
  };
}
