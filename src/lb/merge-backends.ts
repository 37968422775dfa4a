/**
 * Merges the discovered masters with the configured backends. Once any master is discovered, configured backends with
 * other addresses become spares. Pure.
 */
import type { NamedMaster } from '../lib/cluster-protocol/masters-header.ts';

export interface Target extends NamedMaster {
  /**
   * A spare gets connections only if no other backend is ready and responsive, or the others have failed for this
   * client. It is a configured address that is not in the discovered list, such as a master's old address.
   */
  readonly spare: boolean;
}

export function mergeBackends(told: readonly NamedMaster[], configured: readonly NamedMaster[]): Target[] {
  const taken = new Set<string>();
  const nameOnce = (name: string, address: string) => {
    const free = taken.has(name) ? `${name} (${address})` : name;
    taken.add(free);
    return free;
  };
  const hasMoved = ({ address }: NamedMaster) => !told.some((master) => master.address === address);
  return [
    ...told.map(({ name, address }) => ({ name: nameOnce(name, address), address, spare: false })),
    ...configured
      .filter(hasMoved)
      .map(({ name, address }) => ({ name: nameOnce(name, address), address, spare: told.length > 0 })),
  ];
}
