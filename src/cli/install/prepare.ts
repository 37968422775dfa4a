/**
 * The steps that `init` and `join` share: inspect this host, and refuse with a one-line error before anything is
 * changed.
 */
import { machinePorts } from '../../server/join/machine-ports.ts';
import { CliError } from '../cli-error.ts';
import type { Progress } from '../progress.ts';
import { mainAddress, ownAddresses } from './addresses.ts';
import { busyPorts, type MachineFacts } from './facts.ts';
import { machineProblem, portsProblem, type Roles } from './preflight-rules.ts';

export interface Place {
  readonly name: string;
  readonly address: string;
  /** Additional addresses of the host, for the other IP family. */
  readonly moreAddresses: readonly string[];
  /** The host's public address behind a one-to-one NAT. */
  readonly externalAddress?: string | undefined;
}

export interface ChosenPlace {
  readonly place: Place;
  /**
   * The master's listen address: the wildcard, or only `place.address` if another program, such as a load balancer,
   * uses the master's ports on other addresses.
   */
  readonly listen: string;
}

const everywhere = '::';

export function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new CliError(problem);
}

export function portsOf({ master, worker }: Roles): number[] {
  const { agent, ...ports } = machinePorts;
  return [...(master ? Object.values(ports) : []), ...(worker ? [agent] : [])];
}

/**
 * Chooses this host's name and address, and checks the host. `found` is the local address from which the cluster was
 * reached. @throws CliError
 */
export async function choosePlace(
  facts: MachineFacts,
  roles: Roles,
  asked: { readonly name?: string | undefined; readonly address?: string | undefined } & Pick<Place, 'externalAddress'>,
  found?: string,
): Promise<ChosenPlace> {
  const name = asked.name ?? facts.hostName.toLowerCase();
  const own = facts.addresses.map((one) => one.address);
  const address = asked.address ?? (found && own.includes(found) ? found : await mainAddress(ownAddresses()));
  refuse(machineProblem(facts, roles, name, address));
  const busy = (listen: string) => busyPorts(address!, portsOf(roles), listen);
  const listen = (await busy(everywhere)).length === 0 ? everywhere : address!;
  if (listen !== everywhere) refuse(portsProblem(address!, await busy(listen)));
  const { externalAddress } = asked;
  const place = {
    name,
    address: address!,
    moreAddresses: [],
    ...(externalAddress !== undefined && { externalAddress }),
  };
  return { place, listen };
}

export function sayWhereItListens({ place, listen }: ChosenPlace, { master }: Roles, progress: Progress): void {
  if (master && listen !== everywhere)
    progress.line(
      `  Somebody listens on a master's ports at another address of this machine: this master listens at ${place.address} only.`,
    );
}
