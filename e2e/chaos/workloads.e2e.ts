/**
 * Kills the leader repeatedly while workloads change. Every pod must be created, bound and run exactly once, and the
 * next leader must bind pods promptly. TRIMAST_WORKLOAD_KILLS sets the number of kills, and TRIMAST_SEED replays a
 * run's changes and timing.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../support/cluster.ts';
import { killLeaders } from './workloads/kill-leaders.ts';

const kills = Number(process.env.TRIMAST_WORKLOAD_KILLS ?? 3);
const seed = Number(process.env.TRIMAST_SEED ?? 1);
const cluster = new Cluster();

beforeAll(() => cluster.up('--workers', '0', '--hollow', '3'));
afterAll(() => cluster.destroy());

test(
  `workloads stay consistent through ${kills} kills of the leader (seed ${seed})`,
  async () => {
    const { findings, bindingsMs, seen } = await killLeaders(cluster, kills, seed);
    const sorted = bindingsMs.map(Math.round).sort((a, b) => a - b);
    const { pods, bindings, indexes } = seen;
    console.log(
      `first binding after a kill: median ${sorted[Math.floor(sorted.length / 2)]}, longest ${sorted.at(-1)} ms; ` +
        `${pods} pods, ${bindings} bindings, ${indexes} indexes of Jobs over ${sorted.length} kills`,
    );
    expect(findings).toEqual([]);
    expect(bindingsMs).toHaveLength(kills);
    expect(Math.min(pods, bindings, indexes)).toBeGreaterThan(kills);
  },
  120_000 + kills * 120_000,
);
