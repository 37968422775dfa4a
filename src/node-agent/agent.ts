/** `trimast agent`: assembles the parts of a node from its configuration. */

import { join } from 'node:path';
import { Slices } from '../lib/async/time-slices.ts';
import { systemClock } from '../lib/clock.ts';
import { closeFolder, closeTree } from '../lib/fs/private-directory.ts';
import { checkMasterIdentity, type TlsFiles } from '../lib/grpc/service.ts';
import type { Logger } from '../lib/logger.ts';
import { missingAddressProblem } from '../lib/net/own-address.ts';
import { ReloadingCertificates } from '../lib/tls/reloading-certificates.ts';
import { reloadingClientCredentials } from '../lib/tls/reloading-credentials.ts';
import { keepCertificates } from '../pki/renewal/keeper.ts';
import type { AgentConfig } from './config.ts';
import { startRegistryBlobs } from './images/registry-blobs.ts';
import { hollowMachine } from './node/machine.ts';
import { parseTaints } from './node/registration.ts';
import { dataPaths, type NodeAgent, startNodeAgent } from './node-agent.ts';
import { Delays } from './runtime/hollow/delays.ts';
import { createHollowRuntime } from './runtime/hollow/hollow-runtime.ts';
import { MasterList } from './session/master-list.ts';
import { RevocationList } from './session/revocation-list.ts';
import { reloading } from './startup/context.ts';
import { startReal } from './startup/start-real.ts';
import { type StreamingServer, startStreamingServer } from './streaming/index.ts';
import { createNoStorage } from './volumes/no-storage.ts';

export interface Agent {
  /** Stops the agent. Pods keep running, and the next agent process adopts them. */
  stop(): Promise<void>;
  /** Replaces the configured master addresses. */
  setMasters(addresses: readonly string[]): void;
}

/**
 * Resolves once the node is running, even if no master is reachable. `restart` is called when an administrator requests
 * a restart: it restarts the agent a moment later, or throws the error that would prevent the new agent from starting.
 *
 * @throws Error when a configured file or port cannot be used
 */
export async function startAgent(config: AgentConfig, logger: Logger, restart?: () => void): Promise<Agent> {
  const addressProblem = missingAddressProblem(config.address);
  if (addressProblem !== undefined) logger.error(addressProblem);
  closeData(config.dataDir, logger);
  const masters = new MasterList(config.masters, dataPaths(config.dataDir).masters, logger);
  const start = config.runtime.kind === 'containerd' ? startReal : startHollow;
  const { stop } = await start(config, masters, logger, restart);
  return { stop, setMasters: (addresses) => masters.configure(addresses) };
}

/**
 * Denies other users of the host access to the data directory. Containers reach their volumes through mounts, so they
 * are not affected.
 */
function closeData(dataDir: string, logger: Logger): void {
  // Gives files in pods the modes that they expect, even if the service manager set a stricter umask.
  process.umask(0o022);
  const { pods, kubelet, secrets: _, ...files } = dataPaths(dataDir);
  for (const folder of [dataDir, pods, kubelet]) closeFolder(folder);
  for (const problem of Object.values(files).flatMap(closeTree))
    logger.warn(
      { problem },
      'cannot restrict a data file to its owner; other users of this machine may be able to read it',
    );
}

type Running = Pick<Agent, 'stop'>;

/**
 * Starts the hollow nodes of this process. They share one streaming port, which serves only the first node, because
 * hollow pods have nothing to stream.
 */
async function startHollow(config: AgentConfig, masters: MasterList, logger: Logger): Promise<Running> {
  if (config.runtime.kind !== 'hollow') throw new Error('not a hollow node');
  const { nodes: count, certDir } = config.runtime;
  const clock = systemClock;
  const delays = new Delays(clock);
  const nodes: NodeAgent[] = [];
  const revocations = new RevocationList(dataPaths(config.dataDir).revocations, logger);
  const identities: TlsFiles[] = [];
  const ofNodes: ReloadingCertificates[] = [];
  // The first nodes connect and send heartbeats while the later ones start.
  const slices = new Slices();
  for (let number = 1; number <= count; number++) {
    if (slices.due) await slices.next();
    const name = count === 1 ? config.nodeName : `${config.nodeName}-${number}`;
    const runtime = createHollowRuntime(clock, delays);
    const tls =
      count === 1 || certDir === undefined
        ? config.tls
        : { ...config.tls, certFile: join(certDir, `${name}.crt`), keyFile: join(certDir, `${name}.key`) };
    // With more than one node, the certificate files are not watched. `keepCertificates` triggers the reload instead.
    const own = new ReloadingCertificates(tls, (problem) => logger.error({ problem, node: name }, 'certificates'), {
      watches: count === 1,
    });
    identities.push(tls);
    ofNodes.push(own);
    nodes.push(
      await startNodeAgent({
        identity: {
          name,
          address: config.address,
          port: config.port,
          labels: config.labels ?? {},
          taints: parseTaints(config.taints),
          isOfCloud: config.cloudProvider !== undefined,
          machine: hollowMachine(name),
        },
        masters,
        credentials: reloadingClientCredentials(own, checkMasterIdentity),
        runtime,
        revocations: number === 1 ? revocations : undefined,
        storage: createNoStorage(),
        onPodCidr: (podCidr) => runtime.setPodCidr(podCidr),
        facts: {
          seccompDir: '',
          clusterDns: [],
          clusterDomain: config.clusterDomain,
          hostDns: { servers: [], searches: [], options: [] },
        },
        clock,
        logger: logger.child({ node: name }),
      }),
    );
  }
  const { address, port } = config;
  const certificates = reloading(config.tls, logger);
  const first = nodes[0];
  // The port presents one node's certificate, so it serves registry blobs only if the process runs a single node.
  const registry =
    count === 1
      ? await startRegistryBlobs(config.registry ?? {}, config.dataDir, certificates, clock, logger)
      : undefined;
  const server =
    first &&
    (await startStreamingServer({
      ...{ address, port, certificates, pods: first.lookup, containerd: undefined, registry: registry?.server, logger },
      revocations,
    }));
  const stopKeeping = keepCertificates({
    identities: count === 1 ? identities : [config.tls, ...identities],
    masters: () => masters.orderFor(config.nodeName),
    logger,
    onChange() {
      for (const one of ofNodes) one.refresh();
    },
  });
  logger.info({ nodes: nodes.length }, 'the hollow nodes are running');
  return together(nodes, server, stopKeeping);
}

function together(
  nodes: readonly Pick<NodeAgent, 'stop'>[],
  server: StreamingServer | undefined,
  stopKeeping: () => void,
): Running {
  return {
    async stop() {
      stopKeeping();
      await server?.close();
      await Promise.all(nodes.map((node) => node.stop()));
    },
  };
}
