/**
 * The leader is killed again and again while workloads change: every pod is made once, bound once and runs once, and the next leader binds pods
 * at once. TRIMAST_WORKLOAD_KILLS says how often, TRIMAST_SEED repeats a run's changes and moments.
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
  `${kills} kills of the leader while workloads change (seed ${seed})`,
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
