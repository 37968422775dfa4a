/** Starts the node agent, which registers the node and runs its pods, on top of the parts started before it. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { missingAddressProblem } from '../../lib/net/own-address.ts';
import { policyPod } from '../../network/policies/index.ts';
import type { AgentConfig } from '../config.ts';
import { NodeDevices } from '../devices/index.ts';
import type { HostKeeper } from '../host/host-keeper.ts';
import { LogLinks } from '../housekeeping/log-links.ts';
import { cniPathOnNode, standardCni } from '../network/cni-paths.ts';
import type { Networking } from '../network/networking.ts';
import { MAX_PODS } from '../node/machine.ts';
import { parseTaints } from '../node/registration.ts';
import { type NodeAgent, type NodeAgentOptions, startNodeAgent } from '../node-agent.ts';
import type { HostDns } from '../pod/host-dns.ts';
import { type ContainerdRuntime, createCriRuntime } from '../runtime/cri/cri-runtime.ts';
import type { RevocationList } from '../session/revocation-list.ts';
import type { Disks } from '../volumes/disks.ts';
import { createDiskStorage } from '../volumes/pod-storage.ts';
import type { Projections } from '../volumes/projections/index.ts';
import { readVolumeSecret } from '../volumes/volume-secret.ts';
import type { StartContext } from './context.ts';
import type { ImageServices } from './images.ts';
import type { Logging } from './logging.ts';
import type { NodeResources } from './resources.ts';
import type { NodeVolumes } from './volumes.ts';

export interface NodeParts extends NodeResources, NodeVolumes, Logging, ImageServices {
  readonly credentialProviders: NodeAgentOptions['credentialProviders'];
  readonly hostDns: HostDns;
  readonly host: HostKeeper;
  readonly networking: Networking;
  readonly disks: Disks;
  readonly projections: Projections;
  readonly revocations: RevocationList;
}

export async function startNode(context: StartContext, parts: NodeParts): Promise<NodeAgent> {
  const { config, runtime, paths, masters, credentials, clock, logger } = context;
  const { dataDir, nodeName, clusterDomain } = config;
  const { socket, podLogsDir } = runtime;
  const { cgroups, policy, podPidsLimit, kubelet, volumeLeases, drivers, logs, hostDns, networking } = parts;
  const { images, registries, credentialProviders, revocations } = parts;
  const containerd = createCriRuntime(socket, logger, join(dataDir, 'unsynced-pulls.json'));
  return startNodeAgent({
    identity: identityOf(config, parts),
    masters,
    credentials,
    revocations,
    runtime: containerd,
    storage: podStorage(context, parts, containerd),
    logLinks: new LogLinks(runtime.containerLogsDir ?? join(podLogsDir, '../containers'), podLogsDir, logger),
    volumeLeases,
    exclusiveCpus: policy.cpus,
    devices: new NodeDevices({
      nodeName,
      folder: kubelet,
      stateDir: paths.devices,
      requireCdi: async () => (await import('../devices/cdi-support.ts')).requireCdi(socket),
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
    host: parts.host,
    podMemoryAvailable: async () => parts.memory?.availableBytes(),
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
}

function identityOf(config: AgentConfig, { machine }: NodeParts): NodeAgentOptions['identity'] {
  return {
    name: config.nodeName,
    address: config.address,
    moreAddresses: config.moreAddresses,
    externalAddress: config.externalAddress,
    port: config.port,
    labels: config.labels ?? {},
    taints: parseTaints(config.taints),
    isOfCloud: config.cloudProvider !== undefined,
    machine,
  };
}

function podStorage(
  context: StartContext,
  parts: NodeParts,
  containerd: ContainerdRuntime,
): NodeAgentOptions['storage'] {
  const { config, runtime, paths, whenStarted } = context;
  const { clusterDomain } = config;
  const { podLogsDir } = runtime;
  const { kubelet, mounter, drivers, projections, seLinux, volumeLeases, logs } = parts;
  const cni = { confDir: runtime.cniConfDir, binDir: runtime.cniBinDir ?? standardCni.binDir };
  return createDiskStorage({
    root: paths.pods,
    memoryRoot: paths.secrets,
    logsRoot: podLogsDir,
    clusterDomain,
    mounter,
    mountImage: (image, target) => containerd.mountImage(image, target),
    onNode: (path) => kubelet.onNode(config.podNetwork === false ? cniPathOnNode(path, cni) : path),
    drivers,
    projections,
    seLinux,
    mayMount: (podUid) => volumeLeases.check(podUid),
    volumeSecret: async (name) => readVolumeSecret((await whenStarted).api, name),
    logs,
  });
}

/** Returns a selection of the agent's settings in the form of a KubeletConfiguration. */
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
