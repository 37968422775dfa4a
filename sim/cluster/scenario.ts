/**
 * The parameters of one seed. Each seed enables a random subset of faults, workloads and user actions (swarm testing),
 * because they would mask each other's effects if all were enabled at once.
 */
import type { Prng } from '../../src/lib/prng.ts';
import { faults } from './faults/index.ts';
import { actions } from './users/actions.ts';
import { workloads } from './users/manifests.ts';

export interface Scenario {
  readonly nodes: number;
  /** How long faults and users are active. */
  readonly stormMs: number;
  /** How long the converged cluster must make no writes other than routine ones, such as heartbeats. */
  readonly restMs: number;
  readonly faults: readonly string[];
  readonly faultEveryMs: number;
  /** The probability that a fault is injected just as a user acts or a leader is elected. */
  readonly coincidence: number;
  /**
   * The probability that a user's write delays the leader's cache of that resource, or its caches of the dependent
   * resources.
   */
  readonly lateChance: number;
  readonly workloads: readonly string[];
  readonly actions: readonly string[];
  readonly actionEveryMs: number;
  /** The probability that an action follows the previous one at once, on the same object or a related one. */
  readonly followUpChance: number;
  /** The `terminationGracePeriodSeconds` of all pods. */
  readonly graceSeconds: number;
  readonly snapshotEveryEntries: number;
  /**
   * Whether to save CPU time by storing no Events from controllers, and by creating only two system namespaces instead
   * of all bootstrap objects, such as the default roles.
   */
  readonly isLean: boolean;
}

export function drawScenario(prng: Prng): Scenario {
  const some = (table: object, chance: number) => {
    const names = Object.keys(table);
    const certain = prng.pick(names);
    return names.filter((name) => prng.chance(chance) || name === certain);
  };
  return {
    nodes: prng.pick([3, 3, 4]),
    stormMs: prng.pick([40_000, 60_000, 100_000]),
    restMs: prng.chance(0.1) ? 660_000 : 70_000,
    faults: some(faults, prng.pick([0.1, 0.3])),
    faultEveryMs: prng.pick([8_000, 20_000]),
    coincidence: prng.pick([0, 0.1, 0.3]),
    workloads: some(workloads, 0.3),
    actions: some(actions, 0.4),
    actionEveryMs: prng.pick([1_500, 4_000]),
    snapshotEveryEntries: prng.pick([150, 10_000, 10_000]),
    isLean: prng.chance(0.9),
    lateChance: prng.pick([0, 0.3, 0.7]),
    followUpChance: prng.pick([0, 0.4, 0.7]),
    graceSeconds: prng.pick([5, 5, 5, 5, 30, 90]),
  };
}
