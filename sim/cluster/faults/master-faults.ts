import type { Master } from '../master/master.ts';
import type { World } from '../world.ts';
import type { Fault } from './index.ts';

const cachedResources = [
  ...['pods', 'pods', 'pods', 'nodes', 'namespaces', 'configmaps', 'widgets', 'customresourcedefinitions'],
  ...['deployments', 'replicasets', 'statefulsets', 'jobs', 'poddisruptionbudgets'],
  ...['persistentvolumeclaims', 'persistentvolumes', 'volumeattachments'],
];

/** Picks the master that a fault hits, with a preference for the leader. */
function victimOf({ masters, prng }: World): Master {
  return (prng.chance(0.6) ? masters.find(({ isLeader }) => isLeader) : undefined) ?? prng.pick(masters);
}

function stop(world: World, master: Master, how: 'kill' | 'powerOff', durationMs: number): void {
  master[how]();
  world.nemesis.lasts(durationMs, [master], () => master.start());
}

function lateCaches(world: World): string {
  const { prng, nemesis } = world;
  const master = victimOf(world);
  const late = new Set(Array.from({ length: prng.pick([1, 3, 6]) }, () => prng.pick(cachedResources)));
  return nemesis.delayCaches(master, late, prng.pick([500, 3_000, 8_000, 15_000]));
}

export const masterFaults: Readonly<Record<string, Fault>> = {
  'master-crash'(world) {
    const master = victimOf(world);
    const how = world.prng.pick(['kill', 'powerOff'] as const);
    const durationMs = world.prng.pick([200, 5_000, 30_000]);
    if (!master.lane) return undefined;
    stop(world, master, how, durationMs);
    return `${how} of ${master.name} for ${durationMs} ms`;
  },

  'masters-power-loss'(world) {
    if (world.prng.chance(0.6)) return undefined;
    for (const master of world.masters) stop(world, master, 'powerOff', world.prng.integer(1_000, 30_000));
    return 'all masters lose power';
  },

  'master-pause'(world) {
    const master = victimOf(world);
    const durationMs = world.prng.pick([800, 4_000, 15_000]);
    master.pause(durationMs);
    world.nemesis.lasts(durationMs, [master]);
    return `${master.name} is paused for ${durationMs} ms`;
  },

  'master-partition'(world) {
    const { masters, machines, prng } = world;
    const master = victimOf(world);
    const withNodes = prng.chance(0.3);
    const others = [...masters.filter((other) => other !== master), ...(withNodes ? machines : [])];
    const durationMs = prng.pick([3_000, 12_000, 35_000]);
    const links = others.map((other) => [master, other] as const);
    world.nemesis.cut(durationMs, [master], links);
    return `${master.name} is cut off from its peers${withNodes ? ' and the nodes' : ''} for ${durationMs} ms`;
  },

  'leadership-transfer'({ masters, logger }) {
    const leader = masters.find(({ isLeader }) => isLeader);
    const raft = leader?.plane?.raft;
    leader?.lane?.at(0, () => void raft?.transferLeadership().catch((err) => logger.warn({ err }, 'no transfer')));
    return leader && `${leader.name} transfers leadership`;
  },

  'late-caches': lateCaches,
  /** Listing `lateCaches` twice makes it more likely, because stale caches are a common cause of controller bugs. */
  'more-late-caches': lateCaches,

  'failing-writes'({ nemesis, prng }) {
    const durationMs = prng.pick([2_000, 15_000]);
    nemesis.writeFailureChance = prng.pick([0.1, 0.3]);
    nemesis.lasts(durationMs, [], () => {
      nemesis.writeFailureChance = 0;
    });
    return `${nemesis.writeFailureChance} of all writes fail or have an unknown outcome for ${durationMs} ms`;
  },

  compaction({ masters, logger }) {
    const leader = masters.find(({ isLeader }) => isLeader);
    const store = leader?.plane?.store;
    leader?.lane?.at(
      0,
      () => void store?.compact(store.revision).catch((err) => logger.warn({ err }, 'no compaction')),
    );
    return leader && 'the history is compacted';
  },
};
