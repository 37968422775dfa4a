/** Defines how each fault picks its masters, is injected and is healed. */
import { Prng } from '../lib/prng.ts';
import type { ChaosTarget, FaultKind, Link, LinkShape } from './types.ts';

export interface Injected {
  /** The affected masters and the parameters, for the timeline. */
  readonly detail: string;
  /**
   * Whether no healthy majority is left. If undefined, the fault counts as breaking the quorum only in a cluster
   * smaller than `mastersForFailover`.
   */
  readonly breaksQuorum?: boolean | undefined;
  heal(): Promise<void>;
}

export interface FaultContext {
  readonly target: ChaosTarget;
  /** Returns undefined while there is no leader. */
  leader(): Promise<string | undefined>;
  /**
   * Waits until the master reports that it is the leader or a follower.
   * @throws Error on timeout
   */
  untilServing(master: string): Promise<void>;
  readonly prng: Prng;
}

/** The probability with which most single-master faults choose the leader instead of a random master. */
const leaderChance = 0.7;
const slowSyncMs = [20, 400] as const;
const allSlowSyncsMs = [50, 250, 400] as const;
const roundTripsMs = [40, 150] as const;
/** Path MTUs that are typical of tunnels and VPNs. */
const pathMtusBytes = [1_280, 1_400, 1_450] as const;
/** The smallest cluster that keeps its quorum without one master. */
export const mastersForFailover = 3;
const clockJumpsMs = [-3_600_000, -30_000, -1_000, 1_000, 30_000, 86_400_000] as const;

export function inject(
  kind: FaultKind,
  target: ChaosTarget,
  seed: number,
  rest: Omit<FaultContext, 'target' | 'prng'>,
) {
  return faults[kind]({ target, prng: new Prng(seed), ...rest });
}

const faults: Record<FaultKind, (context: FaultContext) => Promise<Injected>> = {
  async kill(context) {
    const master = await leaderOrAny(context, 1);
    await context.target.kill(master);
    return { detail: master, heal: () => bringBack(context, master) };
  },

  async 'kill-all'(context) {
    const { masters } = context.target;
    await Promise.all(masters.map((master) => context.target.kill(master)));
    return {
      detail: 'every master',
      breaksQuorum: true,
      async heal() {
        await Promise.all(masters.map((master) => context.target.start(master)));
        await Promise.all(masters.map((master) => context.untilServing(master)));
      },
    };
  },

  async restart(context) {
    const master = await leaderOrAny(context, leaderChance);
    await context.target.stop(master);
    return { detail: master, heal: () => bringBack(context, master) };
  },

  async 'rolling-restart'(context) {
    for (const master of context.target.masters) {
      await context.target.stop(master);
      await bringBack(context, master);
    }
    return { detail: 'every master, one after the other', heal: async () => undefined };
  },

  async pause(context) {
    const master = await leaderOrAny(context, leaderChance);
    await context.target.pause(master);
    return { detail: master, heal: () => context.target.resume(master) };
  },

  async partition(context) {
    const { links, ...partition } = await choosePartition(context);
    await context.target.block(links);
    return { ...partition, heal: () => context.target.block([]) };
  },

  loss: (context) => shaped(context, { lossPercent: context.prng.integer(5, 40) }),

  delay(context) {
    const delayMs = context.prng.pick([5, 20, 60, 120, 250]);
    return shaped(context, { delayMs, jitterMs: Math.ceil(delayMs / 2), reorderPercent: context.prng.pick([0, 10]) });
  },

  async clock(context) {
    const master = await leaderOrAny(context, 0.5);
    const offsetMs = context.prng.pick(clockJumpsMs);
    await context.target.clock(master, offsetMs);
    const seconds = `${offsetMs > 0 ? '+' : ''}${offsetMs / 1000} s`;
    return { detail: `${master} ${seconds}`, heal: () => context.target.clock(master, 0) };
  },

  'disk-full': (context) => brokenDisk(context, 'full'),
  'disk-error': (context) => brokenDisk(context, 'error'),

  async 'disk-slow'(context) {
    const master = await leaderOrAny(context, leaderChance);
    const syncMs = context.prng.integer(...slowSyncMs);
    await context.target.disk(master, { type: 'slow', syncMs });
    return {
      detail: `${master}, ${syncMs} ms per sync`,
      breaksQuorum: false,
      heal: () => context.target.disk(master, undefined),
    };
  },

  'disk-slow-all'(context) {
    const syncMs = context.prng.pick(allSlowSyncsMs);
    return slowFailover(context, `${syncMs} ms per sync`, (master, isSlow) =>
      context.target.disk(master, isSlow ? { type: 'slow', syncMs } : undefined),
    );
  },

  'link-delay'(context) {
    const roundTripMs = context.prng.pick(roundTripsMs);
    return slowFailover(context, `${roundTripMs} ms round trip`, (master, isSlow) =>
      context.target.shape(master, isSlow ? { delayMs: roundTripMs / 2 } : undefined),
    );
  },

  async 'one-way-loss'(context) {
    const { target, prng } = context;
    const master = await leaderOrAny(context, leaderChance);
    const lossPercent = prng.pick([30, 60, 100]);
    const direction = prng.pick(['from', 'to']);
    const links =
      direction === 'from' ? linksBetween([master], target.masters) : linksBetween(target.masters, [master]);
    await target.block(links.map((link) => ({ ...link, lossPercent })));
    return { detail: `${lossPercent} % of the packets ${direction} ${master} lost`, heal: () => target.block([]) };
  },

  async 'mtu-black-hole'(context) {
    const { target, prng } = context;
    const master = await leaderOrAny(context, leaderChance);
    const mtuBytes = prng.pick(pathMtusBytes);
    const links = [...linksBetween([master], target.masters), ...linksBetween(target.masters, [master])];
    await target.block(links.map((link) => ({ ...link, mtuBytes })));
    return { detail: `${master}, packets over ${mtuBytes} bytes lost`, heal: () => target.block([]) };
  },

  async 'power-off'(context) {
    const master = await leaderOrAny(context, 1);
    // Disconnects the master before killing it, so that its peers do not see its connections close.
    await context.target.shape(master, { disconnected: true });
    await context.target.kill(master);
    return {
      detail: master,
      async heal() {
        await context.target.shape(master, undefined);
        await bringBack(context, master);
      },
    };
  },
};

/**
 * Slows every master down, and kills the leader if the cluster can fail over. Slow hardware breaks elections long
 * before it breaks replication.
 */
async function slowFailover(
  context: FaultContext,
  what: string,
  setSlow: (master: string, isSlow: boolean) => Promise<void>,
): Promise<Injected> {
  const { target } = context;
  for (const master of target.masters) await setSlow(master, true);
  const killed = target.masters.length >= mastersForFailover ? await leaderOrAny(context, 1) : undefined;
  if (killed) await target.kill(killed);
  return {
    detail: `every master, ${what}${killed ? `; ${killed} killed` : ''}`,
    breaksQuorum: false,
    async heal() {
      for (const master of target.masters) await setSlow(master, false);
      if (killed) await bringBack(context, killed);
    },
  };
}

function linksBetween(from: readonly string[], to: readonly string[]): Link[] {
  return from.flatMap((a) => to.filter((b) => b !== a).map((b) => ({ from: a, to: b })));
}

/** A master exits by design when its disk fails. Healing repairs the disk and restarts the master. */
async function brokenDisk(context: FaultContext, type: 'full' | 'error'): Promise<Injected> {
  const master = await leaderOrAny(context, 0.5);
  await context.target.disk(master, { type });
  return {
    detail: master,
    async heal() {
      await context.target.disk(master, undefined);
      await bringBack(context, master);
    },
  };
}

async function shaped(context: FaultContext, shape: LinkShape): Promise<Injected> {
  const { masters } = context.target;
  const hit = context.prng.chance(0.4) ? masters : [await leaderOrAny(context, leaderChance)];
  await Promise.all(hit.map((master) => context.target.shape(master, shape)));
  const what = [
    shape.delayMs && `${shape.delayMs} ± ${shape.jitterMs} ms`,
    shape.reorderPercent && `${shape.reorderPercent} % out of order`,
    shape.lossPercent && `${shape.lossPercent} % lost`,
  ].filter(Boolean);
  return {
    detail: `${hit.length === masters.length ? 'every master' : hit.join(', ')}: ${what.join(', ')}`,
    // Packet loss on at least half of the masters counts as a loss of quorum, because TCP hardly makes progress under
    // it.
    breaksQuorum: shape.lossPercent !== undefined && hit.length * 2 >= masters.length,
    heal: async () => {
      await Promise.all(hit.map((master) => context.target.shape(master, undefined)));
    },
  };
}

async function choosePartition(context: FaultContext): Promise<{ detail: string; links: Link[]; breaksQuorum?: true }> {
  const { masters } = context.target;
  const one = await leaderOrAny(context, leaderChance);
  const others = masters.filter((master) => master !== one);
  switch (context.prng.pick(['cut-off', 'cut-off', 'halves', 'mute', 'deaf', 'bridge', 'all'])) {
    case 'cut-off':
      return { detail: `${one} cut off`, links: [...linksBetween([one], others), ...linksBetween(others, [one])] };
    case 'halves': {
      const minority = [one, ...others.slice(0, Math.max(0, Math.ceil(masters.length / 2) - 2))];
      const majority = masters.filter((master) => !minority.includes(master));
      const links = [...linksBetween(minority, majority), ...linksBetween(majority, minority)];
      return { detail: `${minority.join(', ')} | ${majority.join(', ')}`, links };
    }
    case 'mute':
      return { detail: `${one} is not heard`, links: linksBetween([one], others) };
    case 'deaf':
      return { detail: `${one} does not hear`, links: linksBetween(others, [one]) };
    case 'bridge': {
      // Splits the masters into two sides, and leaves one master connected to both.
      const [bridge, ...sides] = others;
      const links = [...linksBetween([one], sides), ...linksBetween(sides, [one])];
      return { detail: `${one} sees only ${bridge}`, links };
    }
    default:
      return { detail: 'everyone alone', links: linksBetween(masters, masters), breaksQuorum: true };
  }
}

async function leaderOrAny({ target, leader, prng }: FaultContext, chance: number): Promise<string> {
  const any = prng.pick(target.masters);
  const leads = prng.chance(chance);
  return leads ? ((await leader()) ?? any) : any;
}

async function bringBack({ target, untilServing }: FaultContext, master: string): Promise<void> {
  await target.start(master);
  await untilServing(master);
}
