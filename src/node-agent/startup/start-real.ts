/** Starts and stops a node that runs containers with containerd. The order of the steps matters in both directions. */

import type { Logger } from '../../lib/logger.ts';
import { keepCertificates } from '../../pki/renewal/keeper.ts';
import type { AgentConfig } from '../config.ts';
import { HostKeeper } from '../host/host-keeper.ts';
import { hostRequirements } from '../host/requirements.ts';
import { readProviders } from '../images/credential-providers.ts';
import type { NodeAgent } from '../node-agent.ts';
import { HostDns } from '../pod/host-dns.ts';
import type { MasterList } from '../session/master-list.ts';
import { RevocationList } from '../session/revocation-list.ts';
import { stopPodsOnHostShutdown } from '../shutdown/host-shutdown.ts';
import { unmountVolumes } from '../shutdown/unmount-volumes.ts';
import { clientRenewalErrors, serverRenewalErrors } from '../stats/agent-metrics.ts';
import { startDisks } from '../volumes/disks.ts';
import { MemoryFolder } from '../volumes/memory-folder.ts';
import { createMounter } from '../volumes/mounts.ts';
import { Projections } from '../volumes/projections/index.ts';
import { createContext, type StartContext } from './context.ts';
import { startImages } from './images.ts';
import { startLogging } from './logging.ts';
import { startNetwork } from './network.ts';
import { type NodeParts, startNode } from './node.ts';
import { startResources } from './resources.ts';
import { startServer } from './server.ts';
import { startVolumes } from './volumes.ts';

export async function startReal(
  config: AgentConfig,
  masters: MasterList,
  logger: Logger,
  restart?: () => void,
): Promise<{ stop(): Promise<void> }> {
  const context = createContext(config, masters, logger);
  let unreachable: readonly string[] = [];
  const parts = await startParts(context, (nodes) => {
    unreachable = nodes;
    context.agent()?.reportUnreachable(nodes);
  });
  const started = await startNode(context, parts);
  context.setAgent(started);
  started.reportUnreachable(unreachable);
  const { server, volumeJobs } = await startServer(context, parts, started, restart);
  logger.info({ node: config.nodeName, address: config.address, port: config.port }, 'agent runs');
  const stopKeeping = renewCertificates(context);
  return { stop: () => stopNode(context, parts, { started, server, volumeJobs, stopKeeping }) };
}

async function startParts(
  context: StartContext,
  onUnreachable: (nodes: readonly string[]) => void,
): Promise<NodeParts> {
  const { config, paths, whenStarted, clock, logger } = context;
  const { imageCredentialProviderConfig: providers, imageCredentialProviderBinDir: binDir = '' } = config.images ?? {};
  const credentialProviders =
    providers === undefined ? undefined : await readProviders({ config: providers, binDir }, clock, logger);
  const hostDns = new HostDns(config.resolvConf);
  await new MemoryFolder(paths.secrets, createMounter()).ensureMounted();
  const networking = await startNetwork(context, hostDns, onUnreachable);
  const nodeResources = await startResources(context);
  const host = await startHostKeeper(context, { networking, ...nodeResources });
  const volumes = await startVolumes(context, nodeResources);
  const logging = await startLogging(context, networking);
  const disks = await startDisks(config, volumes.kubelet, logger);
  const imageServices = await startImages(context, networking);
  const projections = new Projections({ node: whenStarted, memoryRoot: paths.secrets, clock });
  const revocations = new RevocationList(paths.revocations, logger);
  return {
    ...nodeResources,
    ...volumes,
    ...logging,
    ...imageServices,
    credentialProviders,
    hostDns,
    host,
    networking,
    disks,
    projections,
    revocations,
  };
}

/** Resolves after the first reconciliation, so that limits are in place before the first pod starts. */
async function startHostKeeper(
  { config, runtime, agent, clock, logger }: StartContext,
  { networking, memory }: Pick<NodeParts, 'networking' | 'memory'>,
): Promise<HostKeeper> {
  const node = {
    sandboxes: () => agent()?.sandboxes?.(),
    areAssignmentsKnown: () => agent()?.areAssignmentsKnown === true,
    isNetworkReady: () => agent()?.isNetworkReady === true,
  };
  const { socket } = runtime;
  const requirements = hostRequirements({ config, socket, network: networking.host, memory, ...node, logger });
  const keeper = new HostKeeper({ requirements, clock, logger, onChange: () => agent()?.hostChanged?.() });
  await keeper.start();
  return keeper;
}

/** Returns the function that stops the renewals. */
function renewCertificates({ config, masters, logger }: StartContext): () => void {
  return keepCertificates({
    identities: [config.tls],
    masters: () => masters.orderFor(config.nodeName),
    logger,
    onRenewalFailure() {
      clientRenewalErrors.add();
      serverRenewalErrors.add();
    },
  });
}

interface RunningNode extends Awaited<ReturnType<typeof startServer>> {
  readonly started: NodeAgent;
  stopKeeping(): void;
}

async function stopNode(context: StartContext, parts: NodeParts, running: RunningNode): Promise<void> {
  const { config, paths, logger } = context;
  const { socket } = context.runtime;
  const { networking, drivers, disks, images, registry, projections, logReceiver, logs } = parts;
  const { started, server, volumeJobs, stopKeeping } = running;
  let isShutdown = false;
  // On a host shutdown, pods stop first, so that they keep their volume leases, DNS and logs while they terminate.
  await stopPodsOnHostShutdown({
    socket,
    podsRoot: paths.pods,
    nodeAddress: config.address,
    onShutdown() {
      isShutdown = true;
      networking.withdrawRoutes();
    },
    withdraw: () => started.withdraw(),
    logger,
  });
  stopKeeping();
  parts.host.stop();
  await server.close();
  await volumeJobs?.stop();
  drivers.stop();
  disks.stop();
  images.stop();
  registry?.stop();
  await started.stop();
  // Projected volumes stop updating before the unmount. Otherwise a renewed token or key could be written to the disk
  // directory beneath the unmounted tmpfs.
  await projections.stop();
  if (isShutdown) await unmountVolumes([paths.pods, paths.kubelet], logger);
  await logReceiver?.close();
  await logs.stop();
  // Networking stops last, so that DNS is served for as long as possible.
  await networking.stop();
}
