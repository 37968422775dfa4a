/**
 * Decides whether a member without data bootstraps a new cluster. The decision is pure, and the simulator uses it too.
 *
 * No member bootstraps while a listed member may have data. If all are empty, the one with the lowest ID fixes the
 * member list, including each member's disk ID. The others adopt the list from any member that has started. All
 * therefore start with the same list, and a member that loses its disk right afterwards no longer matches it.
 */
import { peerOf } from './core/configuration.ts';
import type { Peer } from './core/types.ts';

/** The state of another listed member. */
export type Standing =
  | { readonly type: 'blank'; readonly peer: Peer }
  /** The peer has, or is about to have, data of a cluster with these members. */
  | { readonly type: 'begun'; readonly members: readonly Peer[] }
  | { readonly type: 'silent' };

export type FoundingPlan =
  | { readonly type: 'begin'; readonly members: readonly Peer[] }
  /** A cluster exists that does not know this disk, so this member has lost its data. */
  | { readonly type: 'lost'; readonly others: readonly number[] }
  /** Wait for the `silent` members or, if there are none, for the lowest ID to bootstrap. */
  | { readonly type: 'wait'; readonly silent: readonly number[] };

/** `others` holds the state of every other listed member, by ID. */
export function planFounding(self: Peer, others: ReadonlyMap<number, Standing>): FoundingPlan {
  const begun = [...others].flatMap(([id, standing]) => (standing.type === 'begun' ? [{ id, ...standing }] : []));
  const ours = begun.find(({ members }) => members.some(({ id, disk }) => id === self.id && disk === self.disk));
  if (ours) return { type: 'begin', members: ours.members };
  if (begun.length > 0) return { type: 'lost', others: begun.map(({ id }) => id) };
  const blank = [...others.values()].flatMap((standing) => (standing.type === 'blank' ? [peerOf(standing.peer)] : []));
  const silent = [...others].filter(([, { type }]) => type === 'silent').map(([id]) => id);
  if (silent.length > 0 || blank.some(({ id }) => id < self.id)) return { type: 'wait', silent };
  return { type: 'begin', members: [peerOf(self), ...blank].sort((one, other) => one.id - other.id) };
}
