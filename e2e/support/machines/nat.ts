/**
 * One-to-one NAT in front of a machine set, as on AWS. A second namespace stands for the internet: it has a route only
 * to the public addresses. The machines have no route to those, so nothing can depend on hairpinning.
 */
import { existsSync } from 'node:fs';
import type { Machine } from './machine.ts';
import type { MachineSet } from './machine-set.ts';
import { must, type Output, run } from './run.ts';

const link = { gateway: '198.51.100.1', outside: '198.51.100.2' };
const publicPrefix = '203.0.113';

export const publicAddress = ({ address }: Machine): string => `${publicPrefix}.${address.split('.').at(-1)}`;

export class Nat {
  readonly #machines: MachineSet;
  readonly #outside: string;

  constructor(machines: MachineSet) {
    this.#machines = machines;
    this.#outside = `${machines.id}-outside`;
  }

  async create(): Promise<void> {
    const { id, machines } = this.#machines;
    const batch = (namespace: string, commands: string[]) => must('ip', ['-n', namespace, '-batch', '-'], commands);
    await must('ip', ['netns', 'add', this.#outside]);
    await batch(id, [
      `link add wan type veth peer name eth0 netns ${this.#outside}`,
      `address add ${link.gateway}/24 dev wan`,
      'link set wan up',
    ]);
    await batch(this.#outside, [
      'link set lo up',
      `address add ${link.outside}/24 dev eth0`,
      'link set eth0 up',
      `route add ${publicPrefix}.0/24 via ${link.gateway}`,
    ]);
    await this.#nft([
      'add table ip nat',
      'add chain ip nat inbound { type nat hook prerouting priority dstnat; }',
      'add chain ip nat outbound { type nat hook postrouting priority srcnat; }',
    ]);
    for (const machine of machines) await this.map(publicAddress(machine), machine);
  }

  /** Gives the machine a public address. */
  async map(address: string, machine: Machine): Promise<void> {
    await this.#nft([
      `insert rule ip nat inbound iifname wan ip daddr ${address} dnat to ${machine.address}`,
      `insert rule ip nat outbound oifname wan ip saddr ${machine.address} snat to ${address}`,
    ]);
  }

  /** Runs a host program on the outside of the NAT. */
  client(...command: string[]): Promise<Output> {
    return run('nsenter', [`--net=/run/netns/${this.#outside}`, ...command]);
  }

  async remove(): Promise<void> {
    if (existsSync(`/run/netns/${this.#outside}`)) await must('ip', ['netns', 'delete', this.#outside]);
  }

  #nft(commands: string[]): Promise<string> {
    return must('ip', ['netns', 'exec', this.#machines.id, 'nft', '-f', '-'], commands);
  }
}
