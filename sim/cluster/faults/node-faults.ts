import type { Machine } from '../node/machine.ts';
import type { World } from '../world.ts';
import type { Fault } from './index.ts';

/**
 * Builds a fault that hits one random node, if that node is healthy. The longest duration exceeds the pods' toleration
 * time.
 */
function ofOneNode(strike: (world: World, machine: Machine, durationMs: number) => string): Fault {
  return (world) => {
    const machine = world.prng.pick(world.machines);
    if (!world.nemesis.isHealthy(machine)) return undefined;
    const durationMs = world.prng.pick([500, 6_000, 15_000, 50_000]);
    return `${machine.name} ${strike(world, machine, durationMs)} for ${durationMs} ms`;
  };
}

function powerOff({ nemesis }: World, machine: Machine, durationMs: number): string {
  machine.powerOff();
  nemesis.lasts(durationMs, [machine], () => machine.start());
  return 'is powered off';
}

function cutOff({ nemesis, masters }: World, machine: Machine, durationMs: number): string {
  const links = masters.map((master) => [machine, master] as const);
  nemesis.cut(durationMs, [machine], links);
  return 'is cut off';
}

export const nodeFaults: Readonly<Record<string, Fault>> = {
  'node-power-loss': ofOneNode(powerOff),
  'node-partition': ofOneNode(cutOff),

  'agent-crash': ofOneNode(({ nemesis }, machine, durationMs) => {
    machine.kill();
    nemesis.lasts(durationMs, [machine], () => machine.start());
    return 'has no agent';
  }),

  'agent-pause': ofOneNode(({ nemesis }, machine, durationMs) => {
    machine.pause(durationMs);
    nemesis.lasts(durationMs, [machine]);
    return 'has a paused agent';
  }),

  /**
   * Cuts the link between one node and the leader. The node still reaches the other masters, so it counts as healthy.
   */
  'one-link'(world) {
    const { masters, machines, prng, nemesis } = world;
    const machine = prng.pick(machines);
    const master = masters.find(({ isLeader }) => isLeader);
    if (!master || masters.some((one) => world.isCut(machine, one))) return undefined;
    nemesis.cut(20_000, [], [[machine, master]]);
    return `${machine.name} is cut off from ${master.name} for 20000 ms`;
  },

  'all-nodes-away'(world) {
    const { machines, prng, nemesis } = world;
    if (!machines.every((machine) => nemesis.isHealthy(machine))) return undefined;
    const strike = prng.pick([powerOff, cutOff]);
    const durationsMs = machines.map(() => prng.integer(30_000, 55_000));
    for (const [index, machine] of machines.entries()) strike(world, machine, durationsMs[index]!);
    return `${strike.name} of all nodes, for ${durationsMs.join(', ')} ms`;
  },

  /**
   * An administrator powers a machine off, deletes its Node or taints it as out of service, and restarts the machine
   * later. Its network may come up only after its agent.
   */
  'node-retired'(world) {
    const { machines, prng, nemesis, users } = world;
    const machine = prng.pick(machines);
    if (!nemesis.isHealthy(machine)) return undefined;
    const how = prng.pick(['deleted', 'out of service'] as const);
    machine.powerOff();
    users.retire(machine, how, () => {
      cutOff(world, machine, prng.pick([1_000, 8_000, 50_000]));
      nemesis.lasts(1_000, [machine], () => machine.start());
    });
    return `${machine.name} is powered off, and its Node will be ${how}`;
  },
};
