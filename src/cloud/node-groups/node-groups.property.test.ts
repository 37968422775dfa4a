/** Tests node groups under seeded random workloads. Set TRIMAST_SEED to repeat a run. */
import { describe, expect, test } from 'vitest';
import type { PodSpec } from '../../api/generated/types/core-v1.ts';
import { Prng } from '../../lib/prng.ts';
import type { NodeGroup } from '../provider.ts';
import { World } from './testing/world.ts';

const only = process.env.TRIMAST_SEED;
const zones = ['a', 'b', 'c'];
const batchTaint = { key: 'batch', value: 'only', effect: 'NoSchedule' };

function groupOf(id: string, random: Prng, given: Partial<NodeGroup>): NodeGroup {
  const cpus = random.pick([4, 8, 16]);
  return {
    ...{ id, size: 0, minSize: random.integer(0, 1), maxSize: 3_000, providerIds: [], labels: {}, taints: [] },
    allocatable: { cpu: `${cpus}`, memory: `${4 * cpus}Gi`, pods: '110' },
    ...given,
  };
}

function worldOf(random: Prng, count: number): World {
  const world = new World([
    ...zones.map((zone) => groupOf(zone, random, { labels: { 'topology.kubernetes.io/zone': zone } })),
    groupOf('batch', random, { labels: { kind: 'batch' }, taints: [batchTaint] }),
  ]);
  for (let left = count, number = 0; left > 0; number++) {
    const replicas = Math.min(left, random.integer(1, Math.ceil(count / 5)));
    left -= replicas;
    const name = `w${number}`;
    const requests = { cpu: `${random.integer(1, 20) * 100}m`, memory: `${random.integer(1, 32) * 128}Mi` };
    const isBatch = random.chance(0.3);
    const isSpread = !isBatch && random.chance(0.3);
    const spread = { topologyKey: 'topology.kubernetes.io/zone', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' };
    const spec: PodSpec = {
      containers: [{ name: 'c', resources: { requests } }],
      ...(isBatch && { nodeSelector: { kind: 'batch' }, tolerations: [{ key: 'batch', operator: 'Exists' }] }),
      ...(isSpread && {
        topologySpreadConstraints: [{ ...spread, labelSelector: { matchLabels: { app: name } } }],
      }),
    };
    const maxUnavailable = random.chance(0.6) ? random.integer(0, Math.ceil(replicas / 4)) : undefined;
    world.workloads.push({ name, replicas, spec, maxUnavailable });
  }
  return world;
}

/** Runs the autoscaler until nothing has changed for longer than any scale-down delay. */
async function calm(world: World): Promise<void> {
  const state = () => JSON.stringify([world.nodes.map(({ metadata }) => metadata!.name), world.evicted]);
  for (let still = 0, last = state(), passes = 0; still < 25; passes++) {
    if (passes > 2_000) throw new Error('it does not come to rest');
    await world.pass();
    still = state() === last ? still + 1 : 0;
    last = state();
  }
}

describe.each([
  { count: 200, seeds: 8 },
  { count: 2_000, seeds: 1 },
])(
  '$count unschedulable pods',
  ({ count, seeds }) => {
    test.each(only ? [Number(only)] : Array.from({ length: seeds }, (_, i) => i + 1))('seed %i', async (seed) => {
      const random = new Prng(seed);
      const world = worldOf(random, count);
      world.settle();
      expect(world.waiting.length).toBeGreaterThan(count / 4);
      await world.pass();
      expect(world.waiting.length).toBe(0);
      expect(world.grown.length).toBe(1);

      // Scale most workloads down. The remaining pods are consolidated without adding a machine.
      const before = world.nodes.length;
      for (const one of world.workloads) one.replicas = Math.ceil(one.replicas * 0.3 * random.float());
      world.settle();
      await calm(world);
      expect(world.nodes.length).toBeLessThan(before);
      expect(world.evicted).toBeGreaterThan(0);
      expect({ grown: world.grown.length, refused: world.refused, waiting: world.waiting.length }).toEqual({
        ...{ grown: 1, refused: 0, waiting: 0 },
      });

      for (const one of world.workloads) one.replicas = 0;
      world.settle();
      await calm(world);
      expect(world.groups.map(({ size }) => size)).toEqual(world.groups.map(({ minSize }) => minSize));
      expect(world.grown.length).toBe(1);
    });
  },
  120_000,
);
