/** Starts the agent's HTTPS server, whose endpoints include logs, exec, metrics, volume jobs and image content. */

import { createInspector } from '../../doctor/inspect-host.ts';
import type { NodeAgent } from '../node-agent.ts';
import { nodeHost } from '../node-host.ts';
import { RegistryForwarder } from '../streaming/forward-registry.ts';
import { type StreamingServer, startStreamingServer } from '../streaming/index.ts';
import { systemLogsOf } from '../streaming/system-logs/index.ts';
import { TokenCallers } from '../streaming/token-callers.ts';
import { VolumeJobs } from '../volume-jobs/index.ts';
import type { StartContext } from './context.ts';
import type { NodeParts } from './node.ts';

export interface AgentServer {
  readonly server: StreamingServer;
  readonly volumeJobs: VolumeJobs | undefined;
}

export async function startServer(
  context: StartContext,
  parts: NodeParts,
  started: NodeAgent,
  restart: (() => void) | undefined,
): Promise<AgentServer> {
  const { config, masters, certificates, clock, logger } = context;
  const { dataDir, nodeName } = config;
  const { socket } = context.runtime;
  const { disks, networking, drivers, logs, images, registry, registries, revocations } = parts;
  const volumeJobs =
    disks.transfers &&
    new VolumeJobs({
      disks: disks.transfers,
      pods: started.lookup,
      containerdSocket: socket,
      certificates,
      dataDir,
      logger,
    });
  const server = await startStreamingServer({
    address: config.address,
    port: config.port,
    certificates,
    pods: started.lookup,
    idleTimeoutMs: config.streamIdleTimeoutMs,
    nodePages: started.pages,
    systemLogs: systemLogsOf(config),
    hostPages: { doctor: createInspector(nodeHost(config, masters, networking)), firewall: networking.firewall },
    driver: (name) => drivers.driver(name),
    volumeJobs,
    logEvents: (kind, records) => logs.take(kind, records),
    removedPods: () => logs.removedPods(),
    content: (digest) => images.offer(digest),
    addresses: networking.answerClaims,
    registry: registry?.server,
    forwarder: new RegistryForwarder(registries, certificates, clock),
    containerd: { socket },
    revocations,
    tokens: new TokenCallers(nodeName, (resource, review) => started.api.create(resource, review), clock),
    restart,
    logger,
  }).catch(async (error) => {
    drivers.stop();
    images.stop();
    await Promise.all([started.stop(), networking.stop()]);
    throw error;
  });
  return { server, volumeJobs };
}
