/**
 * Models a member with data that finds no leader and is permitted to continue alone. It queries the other members and
 * applies the same rules as `src/server/repair`. The new epoch is not simulated, but once it begins, nothing may be
 * committed in the old epoch.
 */
import { adoptEpoch, type Holding, type KnownEpoch, planNextEpoch } from '../../src/raft/next-epoch.ts';
import type { World } from '../world.ts';
import type { Member } from './member.ts';

const longestPauseMs = 30;
/** The probability that a member persists an epoch as soon as it learns of it. */
const adoptChance = 0.3;

/** Returns the response of `asked` to `from`, or undefined if `asked` is unreachable, down or starting. */
function hear(world: World, asked: Member, from: Member): { holding: Holding; epochs: KnownEpoch[] } | undefined {
  const { network } = world;
  if (network.isCut(from.id, asked.id) || network.isCut(asked.id, from.id)) return undefined;
  if (asked.newcomer) return { holding: { type: 'blank', known: asked.epoch }, epochs: [asked.epoch] };
  const log = asked.life?.serving ? asked.life.thread.loop?.core.log : undefined;
  if (!log) return undefined;
  const end = { lastTerm: log.lastTerm(), lastIndex: log.lastIndex() };
  const { proposed } = asked;
  return {
    holding: { type: 'data', epoch: 1, end },
    epochs: [{ epoch: 1 }, ...(proposed === undefined ? [] : [{ epoch: proposed, proposer: asked.id }])],
  };
}

/**
 * Makes the member poll its peers while faults are injected, and decide after each poll whether to propose or begin a
 * new epoch.
 */
export function lookForEpochs(world: World, member: Member): void {
  const { events, prng } = world;
  const heard = new Map<number, Holding>();
  const round = () => {
    if (!world.faults) return;
    for (const other of world.members) {
      if (other === member) continue;
      events.at(prng.integer(1, longestPauseMs), () => {
        const said = hear(world, other, member);
        heard.set(other.id, said?.holding ?? { type: 'silent' });
        // A member without data stays bound to an epoch that it learns of, even if its disk is replaced later.
        if (member.newcomer && prng.chance(adoptChance))
          for (const one of said?.epochs ?? []) member.epoch = adoptEpoch(member.epoch, one) ?? member.epoch;
      });
    }
    events.at(longestPauseMs + 1, () => {
      decide(world, member, heard);
      round();
    });
  };
  round();
}

function decide(world: World, member: Member, heard: ReadonlyMap<number, Holding>): void {
  const core = member.life?.serving ? member.life.thread.loop?.core : undefined;
  if (core?.leaderId !== 0) {
    member.proposed = undefined;
    return;
  }
  const end = { lastTerm: core.log.lastTerm(), lastIndex: core.log.lastIndex() };
  const plan = planNextEpoch({ id: member.id, epoch: 1, end, proposed: member.proposed }, core.configuration, heard);
  if (plan.type === 'propose') member.proposed ??= world.nextEpoch();
  if (plan.type === 'begin') world.epochBegins(member, plan.epoch);
}
