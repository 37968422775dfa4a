/**
 * Renders a host's configuration files. Pure. `examples/systemd` holds the output for one master and one worker of a
 * cluster with three masters.
 */
import type { AgentConfig, AgentSettings } from '../../node-agent/config.ts';
import { dataPaths } from '../../node-agent/data-paths.ts';
import { standardCni } from '../../node-agent/network/cni-paths.ts';
import type { MasterConfig } from '../../server/config.ts';
import { machinePorts, masterMember } from '../../server/join/machine-ports.ts';
import { renderContainerdConfig } from '../host/containerd-config.ts';
import type { MachinePaths } from './machine-paths.ts';

/** The pause image, which is imported under this name. */
const sandboxImage = 'trimast.local/pause:latest';
const cgroupParent = '/trimast';

export interface FounderRequest {
  readonly clusterId: string;
  readonly name: string;
  readonly address: string;
  readonly network: MasterConfig['network'];
  /** The master's listen address. */
  readonly listen: string;
  /**
   * Whether the state comes from a backup. If so, the master must not bootstrap an empty cluster when started before
   * the state is in place.
   */
  readonly isRestore?: boolean;
}

export function renderFounder(
  paths: MachinePaths,
  { clusterId, name, address, network, listen, isRestore = false }: FounderRequest,
): MasterConfig {
  return {
    name,
    clusterId,
    memberId: 1,
    found: !isRestore,
    ...placesOf(paths, name, listen),
    members: [masterMember(1, name, address)],
    serviceAccountKeyFile: paths.serviceAccountKeyFile,
    signing: { certFile: paths.caFile, keyFile: paths.caKeyFile },
    frontProxy: paths.frontProxy,
    lifelinePort: machinePorts.lifeline,
    network,
  };
}

/** Returns the host-specific fields of a master's configuration. */
export function placesOf(
  paths: MachinePaths,
  name: string,
  listen: string,
): Pick<MasterConfig, 'identityKeyFile' | 'dataDir' | 'listen' | 'tls'> {
  return {
    listen,
    identityKeyFile: paths.identityKeyFile(name),
    dataDir: paths.masterData,
    tls: {
      caFile: paths.caFile,
      certFile: `${paths.pkiDir}/${name}.crt`,
      keyFile: `${paths.pkiDir}/${name}.key`,
    },
  };
}

export interface WorkerDescription {
  readonly name: string;
  readonly address: string;
  readonly moreAddresses: readonly string[];
  readonly externalAddress?: string | undefined;
  readonly masters: readonly string[];
  readonly clusterDomain: string;
  readonly clusterDns: readonly string[];
  readonly settings?: AgentSettings | undefined;
}

/**
 * Returns the file name of a node's certificate. It has a prefix, because a master on the same host has the same name
 * as the node.
 */
export function nodeCertificateName(name: string): string {
  return `node-${name}`;
}

export function renderWorker(paths: MachinePaths, worker: WorkerDescription): AgentConfig {
  const certificate = `${paths.pkiDir}/${nodeCertificateName(worker.name)}`;
  return {
    enforceReservedMemory: true,
    tuneKernel: true,
    ...worker.settings,
    nodeName: worker.name,
    dataDir: paths.agentData,
    masters: worker.masters,
    tls: { caFile: paths.caFile, certFile: `${certificate}.crt`, keyFile: `${certificate}.key` },
    address: worker.address,
    ...(worker.moreAddresses.length > 0 && { moreAddresses: worker.moreAddresses }),
    ...(worker.externalAddress !== undefined && { externalAddress: worker.externalAddress }),
    port: machinePorts.agent,
    runtime: {
      kind: 'containerd',
      socket: paths.containerdSocket,
      cniConfDir: worker.settings?.podNetwork === false ? standardCni.confDir : paths.cniConfDir,
      podLogsDir: paths.podLogsDir,
      cgroupParent,
      registriesDir: paths.registriesDir,
    },
    clusterDomain: worker.clusterDomain,
    clusterDns: worker.clusterDns,
    staticPodPath: paths.manifestsDir,
  };
}

export function renderMachineContainerd(
  paths: MachinePaths,
  cniBinDir: string,
  cniConfDir = paths.cniConfDir,
  seLinux = false,
): string {
  return renderContainerdConfig({
    root: paths.containerdData,
    state: paths.containerdState,
    socket: paths.containerdSocket,
    cniConfDir,
    cniBinDir,
    sandboxImage,
    seLinux,
    registryConfigDir: dataPaths(paths.agentData).registries,
  });
}
