/** The configuration of a machine after its IP address has changed. Host names and ports stay. Pure. */
import { isIP } from 'node:net';
import type { AgentConfig } from '../../node-agent/config.ts';
import type { MasterConfig } from '../../server/config.ts';
import { at } from '../../server/join/machine-ports.ts';
import { splitAddress } from '../../server/load-config.ts';

export interface Move {
  /**
   * The former addresses. There are two if the master's and the agent's configuration disagree, because only one has
   * been changed.
   */
  readonly from: readonly string[];
  readonly to: string;
}

type MasterAddresses = Pick<MasterConfig, 'memberId' | 'members' | 'listen'>;
type AgentAddresses = Pick<AgentConfig, 'address' | 'masters' | 'imageRegistries'>;

/**
 * Returns the hosts of the master's own Raft address and of the agent's address, without duplicates. Host names are
 * left out.
 */
export function configuredAddresses(master: MasterAddresses | undefined, agent: AgentAddresses | undefined): string[] {
  const self = master?.members.find(({ id }) => id === master.memberId);
  const hosts = [self ? splitAddress(self.raftAddress).host : '', agent?.address ?? ''];
  return [...new Set(hosts.filter((host) => isIP(host) !== 0))];
}

export function moveMaster<Config extends MasterAddresses>(config: Config, move: Move): Config {
  const members = config.members.map((member) => {
    if (member.id !== config.memberId) return member;
    return {
      ...member,
      apiAddress: moveEndpoint(member.apiAddress, move),
      grpcAddress: moveEndpoint(member.grpcAddress, move),
      raftAddress: moveEndpoint(member.raftAddress, move),
      ...(member.etcdAddress && { etcdAddress: moveEndpoint(member.etcdAddress, move) }),
    };
  });
  return { ...config, members, ...(move.from.includes(config.listen ?? '') && { listen: move.to }) };
}

/**
 * Returns the agent's configuration for the new address. `moreMasters` are gRPC addresses that the agent should try as
 * well.
 */
export function moveAgent<Config extends AgentAddresses>(
  config: Config,
  move: Move,
  moreMasters: readonly string[],
): Config {
  const moved = (endpoints: readonly string[]) => endpoints.map((endpoint) => moveEndpoint(endpoint, move));
  const { imageRegistries } = config;
  return {
    ...config,
    address: move.to,
    masters: [...new Set([...moreMasters, ...moved(config.masters)])],
    // The former registry address stays, because the image names of existing pods contain it.
    ...(imageRegistries && { imageRegistries: [...new Set([...moved(imageRegistries), ...imageRegistries])] }),
  };
}

export function moveKubeconfig(text: string, move: Move): string {
  return text.replace(/(?<=server: *["']?https:\/\/)[^\s"'/]+/g, (endpoint) => moveEndpoint(endpoint, move));
}

function moveEndpoint(endpoint: string, { from, to }: Move): string {
  const port = Number(endpoint.slice(endpoint.lastIndexOf(':') + 1));
  return from.some((address) => at(address, port) === endpoint) ? at(to, port) : endpoint;
}
