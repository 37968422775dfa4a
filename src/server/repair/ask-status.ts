/** Queries another master's `/debug/status`. This is rare, so each query uses a new connection. */
import type { Holding, KnownEpoch } from '../../raft/index.ts';
import type { MasterConfig, MasterMember } from '../config.ts';
import type { MasterStatus } from '../status.ts';
import { askTimeoutMs, type BlankStatus, connect } from './founding.ts';

/** The roles of masters that have state. A learner may have only part of it. */
const rolesWithData: readonly (string | undefined)[] = ['leader', 'follower', 'candidate', 'pre-candidate', 'learner'];

export type AskedMember = Pick<MasterMember, 'id' | 'apiAddress'>;
export type HeardStatus = Partial<MasterStatus & BlankStatus>;

/**
 * Returns undefined if the master's address is unknown, the request fails, or another master responds at that address.
 */
export async function askStatus(config: MasterConfig, member: AskedMember): Promise<HeardStatus | undefined> {
  if (!member.apiAddress) return undefined;
  const transport = connect(config, member);
  try {
    const body = await transport.send({ method: 'GET', path: '/debug/status', timeoutMs: askTimeoutMs });
    const status = JSON.parse(body.toString('utf8')) as HeardStatus;
    return status.memberId === member.id ? status : undefined;
  } catch {
    return undefined;
  } finally {
    transport.close();
  }
}

/**
 * Classifies the data that a master holds. A master whose status says too little, such as one of an earlier version,
 * counts as silent.
 */
export function holdingOf(status: HeardStatus | undefined): Holding {
  const { role, epoch, lastIndex, lastTerm, withoutData } = status ?? {};
  if (withoutData) return { type: 'blank', known: withoutData };
  if (!rolesWithData.includes(role) || epoch === undefined || lastIndex === undefined || lastTerm === undefined)
    return { type: 'silent' };
  return { type: 'data', epoch, end: { lastTerm, lastIndex } };
}

/**
 * Returns the epochs that a master reports: its current one, and the one that it proposes, if any. A silent master
 * reports none.
 */
export function epochsOf(status: HeardStatus | undefined): KnownEpoch[] {
  const { memberId, epoch, proposedEpoch } = status ?? {};
  const holding = holdingOf(status);
  if (holding.type === 'blank') return [holding.known];
  if (holding.type === 'silent') return [];
  return [{ epoch: epoch! }, ...(proposedEpoch === undefined ? [] : [{ epoch: proposedEpoch, proposer: memberId! }])];
}
