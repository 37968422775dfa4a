/** Which masters a load balancer uses: those that masters name, and behind them what the configuration names. Pure. */
import type { NamedMaster } from '../lib/cluster-protocol/masters-header.ts';

export interface Target extends NamedMaster {
  /** Gets connections only while none of the others is ready: it is an older address of a master, another name for it, or one that has left. */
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
