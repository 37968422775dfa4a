/** Configuration files of a machine, from what is known of it. Pure: `examples/systemd` holds what this gives for three masters and two workers. */
import type { AgentConfig, AgentSettings } from '../../node-agent/config.ts';
import { dataPaths } from '../../node-agent/data-paths.ts';
import { standardCni } from '../../node-agent/network/cni-paths.ts';
import type { MasterConfig } from '../../server/config.ts';
import { machinePorts, masterMember } from '../../server/join/machine-ports.ts';
import { renderContainerdConfig } from '../host/containerd-config.ts';
import type { MachinePaths } from './machine-paths.ts';

/** What containerd starts sandboxes with; it is imported under this name. */
const sandboxImage = 'trimast.local/pause:latest';
const cgroupParent = '/trimast';

export interface FounderRequest {
  readonly clusterId: string;
  readonly name: string;
  readonly address: string;
  readonly network: MasterConfig['network'];
  /** As in the configuration. */
  readonly listen: string;
  /** Its state comes from a backup. Started before that is in place, it must not bootstrap an empty cluster. */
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

/** Where a master has what is its own. */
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
  readonly masters: readonly string[];
  readonly clusterDomain: string;
  readonly clusterDns: readonly string[];
  readonly settings?: AgentSettings | undefined;
}

/** A master on the same machine has the same name, so the node's files have one of their own. */
export function nodeCertificateName(name: string): string {
  return `node-${name}`;
}

export function renderWorker(paths: MachinePaths, worker: WorkerDescription): AgentConfig {
  const certificate = `${paths.pkiDir}/${nodeCertificateName(worker.name)}`;
  return {
    ...worker.settings,
    nodeName: worker.name,
    dataDir: paths.agentData,
    masters: worker.masters,
    tls: { caFile: paths.caFile, certFile: `${certificate}.crt`, keyFile: `${certificate}.key` },
    address: worker.address,
    ...(worker.moreAddresses.length > 0 && { moreAddresses: worker.moreAddresses }),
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
