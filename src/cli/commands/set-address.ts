/**
 * `trimast set-address [IP]`: updates this host's master and node after the host's IP address has changed. This is not
 * automatic, because a cloned host looks exactly like one that has moved. Running it again completes an interrupted
 * run.
 */

import { existsSync, readFileSync, statSync } from 'node:fs';
import { isIP, isIPv6 } from 'node:net';
import { lacksAddress } from '../../lib/net/own-address.ts';
import type { AgentConfig } from '../../node-agent/config.ts';
import { dataPaths } from '../../node-agent/data-paths.ts';
import { MasterList } from '../../node-agent/session/master-list.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import { knownMembers } from '../../server/cluster/member-directory.ts';
import type { MasterConfig } from '../../server/config.ts';
import { at, machinePorts } from '../../server/join/machine-ports.ts';
import { loadMasterConfig, splitAddress } from '../../server/load-config.ts';
import { addressOfRoute } from '../../server/resolve-masters.ts';
import { withLocalCopy } from '../../server/settings/local-copy.ts';
import { coversAddress, reissue } from '../address/certificates.ts';
import { configuredAddresses, type Move, moveAgent, moveKubeconfig, moveMaster } from '../address/plan.ts';
import { waitForMovedMaster, waitForMovedNode } from '../address/wait.ts';
import { CliError, describeError } from '../cli-error.ts';
import { readAgentConfig } from '../config-file.ts';
import { ownAddresses } from '../install/addresses.ts';
import { parseTarget } from '../install/contact.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { machineServices } from '../install/services.ts';
import { withLock } from '../local-cluster/lock.ts';
import { Progress } from '../progress.ts';
import { enrolNode } from './certs-enrol.ts';

export interface SetAddressOptions {
  readonly token?: string | undefined;
  /** The current address of a master. */
  readonly master?: string | undefined;
}

const usageError = (message: string) => new CliError(message, { exitCode: 2 });

export async function setAddress(given: string | undefined, options: SetAddressOptions): Promise<void> {
  const paths = new MachinePaths();
  if (!paths.isMaster && !paths.isWorker)
    throw usageError(`no configuration can be read in ${paths.configDir}: run this as root on a master or worker`);
  await withLock(paths.lockFile, async () => {
    const progress = new Progress();
    const master = paths.isMaster ? loadMasterConfig(paths.masterConfig) : undefined;
    const agent = paths.isWorker ? readAgentConfig(paths.agentConfig) : undefined;
    const named = options.master === undefined ? [] : [parseTarget(options.master)];
    const hosts = masterHosts(master, agent);
    const from = configuredAddresses(master, agent);
    if (from.length === 0) throw usageError('this master is configured by host name: update its DNS record instead');
    const move = checkMove(from, given ?? (await detectAddress(from, hosts)), master);
    const apiServers =
      named.length > 0
        ? named.map(({ host, port }) => at(host, port))
        : (master ? [move.to] : hosts).map((host) => at(host, machinePorts.api));

    if (master) for (const { tls } of [master, ...(agent ? [agent] : [])]) await reissue(master, tls, move);
    else if (agent && !coversAddress(agent.tls, move.to))
      await enrol({ ...agent, address: move.to }, apiServers, options.token);
    const moreMasters = named.map(({ host }) => at(host, machinePorts.grpc));
    rewrite(paths.kubeconfig, (text) => moveKubeconfig(text, move));
    rewriteJson<AgentConfig>(paths.agentConfig, (config) => moveAgent(config, move, moreMasters));
    rewriteJson<MasterConfig>(paths.masterConfig, (config) => moveMaster(config, move));
    progress.done(`configuration and certificates name ${move.to}`);
    await restart(paths, apiServers, progress);
    if (master && hosts.length === 1)
      progress.line(`This is the only master. On each other machine, run "trimast set-address --master ${move.to}".`);
  });
}

/** Returns the masters' hosts as last known to this host. */
function masterHosts(master: MasterConfig | undefined, agent: AgentConfig | undefined): string[] {
  const endpoints = master
    ? knownMembers(master).map(({ grpcAddress }) => grpcAddress)
    : agent && new MasterList(agent.masters, dataPaths(agent.dataDir).masters).orderFor(agent.nodeName);
  return (endpoints ?? []).map((endpoint) => splitAddress(endpoint).host);
}

/** Returns a configured address that the host still has, or else its source address toward the masters. */
async function detectAddress(from: readonly string[], masters: readonly string[]): Promise<string | undefined> {
  const peer = masters.find((host) => isIP(host) !== 0 && !from.includes(host)) ?? from[0]!;
  return from.find((address) => !lacksAddress(address)) ?? addressOfRoute(peer, isIPv6(peer));
}

function checkMove(from: readonly string[], to: string | undefined, master: MasterConfig | undefined): Move {
  const own = ownAddresses()
    .map(({ address }) => address)
    .filter((address) => address !== (master && withLocalCopy(master).network.virtualAddress));
  if (to === undefined || !own.includes(to)) {
    const problem = to === undefined ? 'there is no route to the masters' : `"${to}" is not an address of this machine`;
    throw usageError(`${problem}: specify one of this machine's addresses (${own.join(', ') || 'it has none'})`);
  }
  if (from.some((address) => isIP(address) !== isIP(to)))
    throw usageError(`${from[0]} and ${to} are of different IP families, and a machine cannot change its IP family`);
  return { from, to };
}

/**
 * Gets a certificate for a worker's new address. This needs a token, because a node that could obtain any address with
 * its own certificate could impersonate other hosts.
 */
async function enrol(agent: AgentConfig, apiServers: readonly string[], token: string | undefined): Promise<void> {
  if (token === undefined)
    throw usageError(
      `this worker needs a new certificate for ${agent.address}: run "trimast token create" on a master, and pass that token with --token`,
    );
  const failures = new Set<string>();
  for (const server of apiServers) {
    try {
      return await enrolNode(agent, server, token);
    } catch (error) {
      failures.add(describeError(error));
    }
  }
  throw new CliError(
    `no master issued a certificate, and nothing was changed: ${[...failures].join('; ')}. ` +
      'A master issues the certificate only while the node is NotReady. If the masters have moved too, pass the new address of a master with --master',
  );
}

async function restart(paths: MachinePaths, apiServers: readonly string[], progress: Progress): Promise<void> {
  const services = machineServices(paths);
  for (const service of ['master', 'agent'] as const) {
    if (!(service === 'master' ? paths.isMaster : paths.isWorker)) continue;
    await services.end(service);
    await services.start(service);
  }
  if (paths.isMaster) {
    const master = loadMasterConfig(paths.masterConfig);
    await waitForMovedMaster(master, services);
    progress.done(`master ${master.name} votes again`);
  }
  if (paths.isWorker) {
    const agent = readAgentConfig(paths.agentConfig);
    await waitForMovedNode(agent, apiServers, services);
    progress.done(`node ${agent.nodeName} is Ready at ${agent.address}`);
  }
}

function rewrite(file: string, change: (text: string) => string): void {
  if (existsSync(file)) writeAtomically(file, change(readFileSync(file, 'utf8')), statSync(file).mode & 0o777);
}

function rewriteJson<Config>(file: string, change: (config: Config) => Config): void {
  rewrite(file, (text) => `${JSON.stringify(change(JSON.parse(text) as Config), undefined, 2)}\n`);
}
