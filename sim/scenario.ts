/**
 * The parameters of one seed. This is swarm testing: each seed enables a random subset of the faults, with random
 * intensity. A run with all faults enabled covers less, because faults mask each other's effects.
 */
import type { Prng } from '../src/lib/prng.ts';
import type { NetworkFaults } from './network.ts';

export interface Scenario {
  readonly replicas: number;
  readonly faultsMs: number;
  readonly network: NetworkFaults;
  /**
   * Whether messages are encoded and decoded by the production codec. Commands are then also treated as large
   * compressed ones, so that they are applied in portions.
   */
  readonly framed: boolean;
  readonly limits: { readonly maxMessageBytes: number; readonly maxInflightMessages: number };
  readonly snapshotEveryEntries: number;
  readonly keptEntries: number;
  /** Whether the store keeps nearly all values in a file, as it does with values that exceed its memory budget. */
  readonly valuesOnDisk: boolean;
  readonly clients: number;
  readonly keys: number;
  /**
   * Whether some transactions write two keys. Such keys must be checked together, which makes a long history expensive
   * to check.
   */
  readonly pairs: boolean;
  readonly thinkMs: number;
  readonly timeoutMs: number;
  readonly watchers: number;
  /** The number of clients that hold leases. If there are any, the run is long enough for leases to expire. */
  readonly leaseHolders: number;
  /** Monotonic clocks run at rates between `1 / clockSkew` and `clockSkew`. */
  readonly clockSkew: number;
  readonly diskDelayMs: number;
  readonly borderDelayMs: number;
  /** Whether the API thread's immediates are randomly delayed, as if its event loop had other work. */
  readonly busyApi: boolean;
  /** How long a learner must have been caught up before it is promoted. */
  readonly autopilotStableMs: number;
  readonly nemeses: Nemeses;
}

/**
 * A field named `…EveryMs` is the mean time between faults. The other numbers, except `downMs`, are the probability of
 * a fault when its trigger occurs. 0 disables the fault for this seed.
 */
export interface Nemeses {
  readonly crashEveryMs: number;
  readonly powerLossEveryMs: number;
  readonly crashAfterVote: number;
  readonly crashAfterElection: number;
  readonly crashAfterAppend: number;
  /** Crashes a member whose log a leader has truncated. */
  readonly crashAfterCut: number;
  /** Crashes a member whose proposals were refused. The refusal is delivered again after its restart. */
  readonly crashAfterRefusal: number;
  /** Partitions a new leader from most other members for a while (the beginning of figure 8 of the Raft paper). */
  readonly cutNewLeader: number;
  readonly partitionEveryMs: number;
  readonly isolateLeaderEveryMs: number;
  /** Isolates a follower that serves a watch until it needs a snapshot to catch up. */
  readonly leaveBehindEveryMs: number;
  readonly pauseEveryMs: number;
  readonly slowDiskEveryMs: number;
  readonly transferEveryMs: number;
  readonly compactEveryMs: number;
  readonly clockJumpEveryMs: number;
  readonly membershipEveryMs: number;
  /** Crashes a leader that has appended its own removal but has not replicated it yet. */
  readonly crashLeaving: number;
  /**
   * The mean time between false notifications that a peer's process has died. 0 also disables the true notifications
   * after a crash, as if every host failed silently.
   */
  readonly falseRumourEveryMs: number;
  readonly diskDamage: boolean;
  /** The maximum time for which a crashed member stays down. */
  readonly downMs: number;
}

/** Disables every fault in `Nemeses`. Network faults and clock skew are configured separately in `Scenario`. */
export const quietNemeses: Nemeses = {
  crashEveryMs: 0,
  powerLossEveryMs: 0,
  crashAfterVote: 0,
  crashAfterElection: 0,
  crashAfterAppend: 0,
  crashAfterCut: 0,
  crashAfterRefusal: 0,
  cutNewLeader: 0,
  partitionEveryMs: 0,
  isolateLeaderEveryMs: 0,
  leaveBehindEveryMs: 0,
  pauseEveryMs: 0,
  slowDiskEveryMs: 0,
  transferEveryMs: 0,
  compactEveryMs: 0,
  clockJumpEveryMs: 0,
  membershipEveryMs: 0,
  crashLeaving: 0,
  falseRumourEveryMs: 0,
  diskDamage: false,
  downMs: 5,
};

export function drawScenario(prng: Prng): Scenario {
  const some = (probability: number, choices: readonly number[]) => (prng.chance(probability) ? prng.pick(choices) : 0);
  const leaseHolders = some(0.1, [3, 6]);
  // Disables most faults in some runs with leases. A new leader resets the TTL of every lease, so no lease expires
  // while leaders change constantly.
  const steady = leaseHolders > 0 && prng.chance(0.6);
  const strike = (probability: number, choices: readonly number[]) => (steady ? 0 : some(probability, choices));
  const diskDamage = prng.chance(0.3);
  const leaveBehindEveryMs = strike(0.2, [300, 600]);
  const membershipEveryMs = strike(0.35, [100, 300]);
  // Favors two members when the membership changes. Such a cluster is the most likely to deadlock, because a leaving
  // member is half of the quorum.
  const sizes = membershipEveryMs > 0 ? [2, 2, 2] : [1, 2];
  const replicas = prng.pick([...sizes, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, prng.pick([5, 7])]);
  return {
    replicas,
    faultsMs: leaseHolders > 0 ? 4_500 : 600,
    leaseHolders,
    network: {
      dropProbability: some(0.4, [0.01, 0.05, 0.15]),
      duplicateProbability: some(0.3, [0.02, 0.1]),
      slowProbability: some(0.4, [0.03, 0.1]),
      maxDelayMs: prng.pick([2, 2, 10, 30]),
      slowDelayMs: prng.pick([50, 200, 800]),
      reorders: prng.chance(0.4),
    },
    framed: prng.chance(0.05),
    limits: {
      maxMessageBytes: prng.pick([1, 1, 200, 1 << 20]),
      maxInflightMessages: prng.pick([1, 4, 64]),
    },
    snapshotEveryEntries: prng.pick(leaveBehindEveryMs > 0 ? [5, 15] : [5, 15, 40, 1_000]),
    keptEntries: prng.pick(leaveBehindEveryMs > 0 ? [0, 3] : [0, 3, 10, 100]),
    valuesOnDisk: prng.chance(0.15),
    // Runs with leases are long, so they use few clients. Other seeds cover ordinary traffic.
    clients: prng.pick(leaseHolders > 0 ? [1, 2] : [2, 3, 5]),
    keys: prng.pick([1, 3, 6]),
    pairs: prng.chance(0.2),
    thinkMs: prng.pick(leaseHolders > 0 ? [80, 200] : [15, 40, 80]),
    timeoutMs: prng.pick([100, 400, 2_000]),
    watchers: prng.pick([1, 2]),
    clockSkew: some(0.3, [1.02, 1.3]) || 1,
    // Runs with leases often have slow disks, so that a renewal races with the expiry of its lease.
    diskDelayMs: prng.pick(leaseHolders > 0 ? [1, 15, 60, 100] : [0, 1, 1, 4, 15]),
    borderDelayMs: prng.pick([0, 0, 1, 10]),
    busyApi: prng.chance(0.35),
    autopilotStableMs: prng.pick([0, 100]),
    nemeses: {
      // Disk damage is detected only at a restart, so runs with disk damage also have crashes, unless they are
      // `steady`.
      crashEveryMs: strike(diskDamage ? 1 : 0.5, [150, 400, 1_000]),
      powerLossEveryMs: strike(0.25, [400, 1_200]),
      crashAfterVote: strike(0.25, [0.1, 0.5]),
      crashAfterElection: strike(0.3, [0.3, 0.8]),
      crashAfterAppend: strike(0.35, [0.02, 0.1]),
      crashAfterCut: strike(0.4, [0.3, 0.8]),
      crashAfterRefusal: strike(0.3, [0.3, 0.8]),
      cutNewLeader: strike(0.3, [0.3, 0.8]),
      partitionEveryMs: strike(0.35, [200, 600]),
      isolateLeaderEveryMs: strike(0.35, [300, 800]),
      leaveBehindEveryMs,
      pauseEveryMs: strike(0.25, [200, 600]),
      slowDiskEveryMs: strike(0.35, [100, 400]),
      transferEveryMs: strike(0.3, [150, 500]),
      compactEveryMs: some(0.5, [100, 400]),
      clockJumpEveryMs: some(0.2, [200, 800]),
      membershipEveryMs,
      crashLeaving: membershipEveryMs > 0 ? prng.pick([0, 0.5, 1]) : 0,
      diskDamage,
      downMs: prng.pick([5, 100, 400]),
      falseRumourEveryMs: strike(0.3, [200, 800]),
    },
  };
}
