/** Starts log shipping, and the receiver for other agents' logs if one is configured. */

import { startLogReceiver } from '../logs/log-receiver.ts';
import { NodeLogs } from '../logs/node-logs.ts';
import { serviceLookup } from '../logs/service-lookup.ts';
import type { Networking } from '../network/networking.ts';
import type { StartContext } from './context.ts';

export interface Logging {
  readonly logs: NodeLogs;
  readonly logReceiver: Awaited<ReturnType<typeof startLogReceiver>> | undefined;
}

export async function startLogging(context: StartContext, networking: Networking): Promise<Logging> {
  const { config, paths, clock, logger } = context;
  const { nodeName, clusterDomain } = config;
  const { podLogsDir } = context.runtime;
  const logs = new NodeLogs({
    nodeName,
    logsRoot: podLogsDir,
    dataDir: paths.logs,
    settings: config.housekeeping ?? {},
    lookup: serviceLookup(networking.view, clusterDomain),
    network: networking.view,
    clock,
    logger: logger.child({ part: 'logs' }),
  });
  const logReceiver =
    config.logReceiver &&
    (await startLogReceiver(config.logReceiver, {
      node: nodeName,
      take: (records) => logs.take('forward', records),
      logger: logger.child({ part: 'log receiver' }),
    }));
  return { logs, logReceiver };
}
