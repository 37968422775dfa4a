/** `trimast agent`: assembles the parts of a node from its configuration. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { resources } from '../api/types.ts';
import { createInspector } from '../doctor/inspect-host.ts';
import { Slices } from '../lib/async/time-slices.ts';
import { systemClock } from '../lib/clock.ts';
import { closeFolder, closeTree } from '../lib/fs/private-directory.ts';
import { checkMasterIdentity, type TlsFiles } from '../lib/grpc/service.ts';
import type { Logger } from '../lib/logger.ts';
import { missingAddressProblem } from '../lib/net/own-address.ts';
import { ReloadingCertificates } from '../lib/tls/reloading-certificates.ts';
import { reloadingClientCredentials } from '../lib/tls/reloading-credentials.ts';
import { policyPod } from '../network/policies/index.ts';
import { keepCertificates } from '../pki/renewal/keeper.ts';
import { CacheClient } from '../registry/sharing/index.ts';
import type { AgentConfig } from './config.ts';
import { NodeDevices } from './devices/index.ts';
import { LogLinks } from './housekeeping/log-links.ts';
import { readProviders } from './images/credential-providers.ts';
import { NodeImages } from './images/image-sharing.ts';
import { masterApis, registryHosts } from './images/master-apis.ts';
import { startRegistryBlobs } from './images/registry-blobs.ts';
import { startLogReceiver } from './logs/log-receiver.ts';
import { NodeLogs } from './logs/node-logs.ts';
import { serviceLookup } from './logs/service-lookup.ts';
import { cniPathOnNode, standardCni } from './network/cni-paths.ts';
import { type Networking, startNetworking } from './network/networking.ts';
import { hollowMachine, MAX_PODS, readMachine } from './node/machine.ts';
import { parseTaints } from './node/registration.ts';
import { reservedOf } from './node/reserved.ts';
import { startResourceControl } from './node/resource-control.ts';
import { dataPaths, type NodeAgent, type NodeAgentOptions, startNodeAgent } from './node-agent.ts';
import { nodeHost } from './node-host.ts';
import { HostDns } from './pod/host-dns.ts';
import { createCriRuntime } from './runtime/cri/cri-runtime.ts';
import { createImageMounts } from './runtime/cri/image-mounts.ts';
import { Delays } from './runtime/hollow/delays.ts';
import { createHollowRuntime } from './runtime/hollow/hollow-runtime.ts';
import { MasterList } from './session/master-list.ts';
import { RevocationList } from './session/revocation-list.ts';
import { stopPodsOnHostShutdown } from './shutdown/host-shutdown.ts';
import { unmountVolumes } from './shutdown/unmount-volumes.ts';
import { clientRenewalErrors, serverRenewalErrors } from './stats/agent-metrics.ts';
import { RegistryForwarder } from './streaming/forward-registry.ts';
import { type StreamingServer, startStreamingServer } from './streaming/index.ts';
import { systemLogsOf } from './streaming/system-logs/index.ts';
import { TokenCallers } from './streaming/token-callers.ts';
import { VolumeJobs } from './volume-jobs/index.ts';
import { CsiVolumes } from './volumes/csi/index.ts';
import { startDisks } from './volumes/disks.ts';
import { KubeletFolder } from './volumes/kubelet-folder.ts';
import { VolumeLeases } from './volumes/lease/volume-leases.ts';
import { MemoryFolder } from './volumes/memory-folder.ts';
import { createMounter } from './volumes/mounts.ts';
import { createNoStorage } from './volumes/no-storage.ts';
import { createDiskStorage } from './volumes/pod-storage.ts';
import { Projections } from './volumes/projections/index.ts';
import { detectSeLinux } from './volumes/selinux/host.ts';
import { readVolumeSecret } from './volumes/volume-secret.ts';

/** The default PID limit per pod: enough for normal workloads, and far below the kernel's limit. */
const DEFAULT_POD_PIDS = 4096;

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
    logger.warn({ problem }, 'other users of this machine can read data');
}

type Running = Pick<Agent, 'stop'>;

async function startReal(
  config: AgentConfig,
  masters: MasterList,
  logger: Logger,
  restart?: () => void,
): Promise<Running> {
  if (config.runtime.kind !== 'containerd') throw new Error('not a node with containerd');
  const { socket, cniConfDir, podLogsDir, cgroupParent, registriesDir } = config.runtime;
  const cni = { confDir: cniConfDir, binDir: config.runtime.cniBinDir ?? standardCni.binDir };
  const { dataDir, nodeName, clusterDomain, podPidsLimit = DEFAULT_POD_PIDS } = config;
  const paths = dataPaths(dataDir);
  const clock = systemClock;
  const certificates = reloading(config.tls, logger);
  const credentials = reloadingClientCredentials(certificates, checkMasterIdentity);
  const { imageCredentialProviderConfig: providers, imageCredentialProviderBinDir: binDir = '' } = config.images ?? {};
  const credentialProviders =
    providers === undefined ? undefined : await readProviders({ config: providers, binDir }, clock, logger);
  const hostDns = new HostDns(config.resolvConf);
  await new MemoryFolder(paths.secrets, createMounter()).ensureMounted();
  let node: NodeAgent | undefined;
  const begun = Promise.withResolvers<NodeAgent>();
  let unreachable: readonly string[] = [];
  const networking = await startNetworking({
    nodeName,
    masters,
    credentials,
    certificates,
    networkFile: paths.network,
    dataDir,
    clusterDns: config.clusterDns ?? [],
    clusterDomain,
    get nameservers() {
      return hostDns.current.servers;
    },
    dns: config.dns,
    cniConfDir,
    ipamDir: paths.ipam,
    overlay: config.overlay ?? 'auto',
    podNetwork: config.podNetwork ?? true,
    serviceProxy: config.serviceProxy ?? true,
    networkPolicy: config.networkPolicy ?? true,
    annotate: async (annotations) =>
      (await begun.promise).api.merge(resources.nodes, { name: nodeName }, { metadata: { annotations } }),
    hostFirewall: config.hostFirewall ?? 'auto',
    port: config.port,
    onEvent: (type, reason, message) => void begun.promise.then((agent) => agent.recordEvent(type, reason, message)),
    onProblem: (...warning) => void begun.promise.then((agent) => agent.recordObjectWarning(...warning)),
    onBalancerPorts: (report) => void begun.promise.then((agent) => agent.reportBalancerPorts(report)),
    onUnreachable: (nodes) => {
      unreachable = nodes;
      node?.reportUnreachable(nodes);
    },
    clock,
    logger,
  });
  const found = await readMachine(dataDir);
  const reserved = reservedOf(found, config, config.housekeeping?.evictionHard);
  const machine = { ...found, reserved, maxPods: config.maxPods };
  const kubelet = new KubeletFolder(paths.kubelet);
  const mounter = createMounter();
  const { cgroups, policy } = await startResourceControl({
    settings: config,
    machine,
    cgroupParent,
    podPidsLimit,
    cpusFile: paths.cpus,
    logger,
  });
  const volumeLeases = new VolumeLeases({
    folder: paths.volumeLease,
    cgroupOf: (pod) => cgroups.folderOf(pod),
    mountsOf: (podUid) => [join(paths.pods, podUid), join(kubelet.pods, podUid)],
    clock,
    logger,
  });
  const seLinux = await detectSeLinux();
  const drivers = new CsiVolumes({
    seLinux,
    nodeName,
    folder: kubelet,
    mounter,
    cluster: () => begun.promise,
    onVolumesInUse: async (names) => (await begun.promise).reportVolumesInUse(names),
    onDue: (podUid) => node?.refreshVolumes(podUid),
    onProblem: (podUid, reason, message) => node?.recordPodEvent(podUid, 'Warning', reason, message),
    lease: volumeLeases,
    clock,
    logger,
  });
  await drivers.start();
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
  const disks = await startDisks(config, kubelet, logger);
  const masterAddresses = () => masterApis(networking.view.endpointSlices.get('default/kubernetes'));
  const registries = () =>
    registryHosts(config.imageRegistries, networking.view.endpointSlices.get('default/kubernetes'));
  const cacheMasters = () => {
    const known = masterAddresses();
    return known.length > 0 ? known : registries();
  };
  const images = new NodeImages({
    socket,
    hosts:
      registriesDir === undefined
        ? undefined
        : { configured: registriesDir, written: paths.registries, own: registries, caFile: config.tls.caFile },
    cache: new CacheClient({ masters: cacheMasters, certificates }),
    certificates,
    find: async (digest, failed) => (await begun.promise).findContent(digest, failed),
    onContent: (digests) => void begun.promise.then((agent) => agent.reportContent(digests)),
    logger,
  });
  await images.start();
  const registry = await startRegistryBlobs(config.registry ?? {}, dataDir, certificates, clock, logger);
  const projections = new Projections({ node: begun.promise, memoryRoot: paths.secrets, clock });
  const revocations = new RevocationList(paths.revocations, logger);
  const started = await startNodeAgent({
    identity: {
      name: nodeName,
      address: config.address,
      moreAddresses: config.moreAddresses,
      port: config.port,
      labels: config.labels ?? {},
      taints: parseTaints(config.taints),
      isOfCloud: config.cloudProvider !== undefined,
      machine,
    },
    masters,
    credentials,
    revocations,
    runtime: createCriRuntime(socket, logger),
    storage: createDiskStorage({
      root: paths.pods,
      memoryRoot: paths.secrets,
      logsRoot: podLogsDir,
      clusterDomain,
      mounter,
      mountImage: createImageMounts(socket),
      onNode: (path) => kubelet.onNode(config.podNetwork === false ? cniPathOnNode(path, cni) : path),
      drivers,
      projections,
      seLinux,
      mayMount: (podUid) => volumeLeases.check(podUid),
      volumeSecret: async (name) => readVolumeSecret((await begun.promise).api, name),
      logs,
    }),
    logLinks: new LogLinks(config.runtime.containerLogsDir ?? join(podLogsDir, '../containers'), podLogsDir, logger),
    volumeLeases,
    exclusiveCpus: policy.cpus,
    devices: new NodeDevices({
      nodeName,
      folder: kubelet,
      stateDir: paths.devices,
      requireCdi: async () => (await import('./devices/cdi-support.ts')).requireCdi(socket),
      clock,
      logger: logger.child({ part: 'devices' }),
    }),
    logs,
    wantedFile: paths.wanted,
    wantedSecretsFile: join(paths.secrets, 'wanted.json'),
    policies: policiesOf(networking, nodeName),
    networkMetrics: networking.metrics,
    facts: {
      seccompDir: join(dataDir, 'seccomp'),
      policy,
      clusterDns: config.clusterDns ?? [],
      clusterDomain,
      get hostDns() {
        return hostDns.current;
      },
    },
    dataDir,
    volumesInUse: await drivers.volumesInUse(),
    hasAppArmor: (await readFile('/sys/module/apparmor/parameters/enabled', 'utf8').catch(() => '')).startsWith('Y'),
    configuration: kubeletConfiguration(config, podPidsLimit),
    certFile: config.tls.certFile,
    addressProblem: () => missingAddressProblem(config.address),
    cgroups,
    services: () => (networking.view.complete ? networking.view.services.values() : undefined),
    allowedUnsafeSysctls: config.allowedUnsafeSysctls ?? [],
    housekeeping: config.housekeeping ?? {},
    images: config.images ?? {},
    credentialProviders,
    sharedImages: images,
    imageRegistries: registries,
    ...(config.staticPodPath !== undefined && { staticPodPath: config.staticPodPath }),
    clock,
    logger,
  });
  node = started;
  begun.resolve(started);
  started.reportUnreachable(unreachable);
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
  logger.info({ node: nodeName, address: config.address, port: config.port }, 'agent runs');
  const stopKeeping = keepCertificates({
    identities: [config.tls],
    masters: () => masters.orderFor(config.nodeName),
    logger,
    onRenewalFailure() {
      clientRenewalErrors.add();
      serverRenewalErrors.add();
    },
  });
  return {
    async stop() {
      let isShutdown = false;
      // Pods stop first, so that they keep their volume leases, DNS and logs while they terminate.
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
      await server.close();
      await volumeJobs?.stop();
      drivers.stop();
      disks.stop();
      images.stop();
      registry?.stop();
      await started.stop();
      // Stops before the unmount; otherwise a renewed token or key would be written to the disk under its tmpfs.
      await projections.stop();
      if (isShutdown) await unmountVolumes([paths.pods, paths.kubelet], logger);
      await logReceiver?.close();
      await logs.stop();
      // Networking stops last, so that DNS is served for as long as possible.
      await networking.stop();
    },
  };
}

/** Returns the agent's settings in the form of a KubeletConfiguration. */
function kubeletConfiguration(config: AgentConfig, podPidsLimit: number): object {
  return {
    kind: 'KubeletConfiguration',
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    address: config.address,
    port: config.port,
    clusterDNS: config.clusterDns ?? [],
    clusterDomain: config.clusterDomain,
    maxPods: config.maxPods ?? MAX_PODS,
    systemReserved: config.systemReserved ?? {},
    kubeReserved: config.kubeReserved ?? {},
    podPidsLimit,
    cgroupDriver: 'cgroupfs',
    cpuManagerPolicy: config.cpuManagerPolicy ?? 'none',
    ...(config.reservedSystemCPUs !== undefined && { reservedSystemCPUs: config.reservedSystemCPUs }),
    memorySwap: { swapBehavior: config.swapBehavior ?? 'NoSwap' },
    seccompDefault: config.defaultSeccompProfile !== 'Unconfined',
    allowedUnsafeSysctls: config.allowedUnsafeSysctls ?? [],
    ...(config.staticPodPath !== undefined && { staticPodPath: config.staticPodPath }),
  };
}

function reloading(files: TlsFiles, logger: Logger): ReloadingCertificates {
  return new ReloadingCertificates(files, (problem) => logger.error({ problem }, 'certificates'));
}

function policiesOf({ policies, guarded }: Networking, nodeName: string): NonNullable<NodeAgentOptions['policies']> {
  return {
    protect: async (pod, ips) => {
      if (pod.spec.hostNetwork) return;
      const status = { ...pod.status, podIPs: ips.map((ip) => ({ ip })) };
      await policies?.protect({ ...policyPod({ ...pod, status }), node: nodeName });
      await guarded;
    },
    release: (podUid) => policies?.release(podUid),
  };
}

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
    // With many nodes, the certificate files are not watched. The renewer triggers the reload instead.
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
  logger.info({ nodes: nodes.length }, 'hollow nodes run');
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
