/**
 * Removes a member that has lost its data and adds it again as a learner with its new disk ID, so that its earlier
 * votes and acknowledgements no longer count.
 */
import type { CallOptions, RaftNode, RaftPeer } from './types.ts';

/**
 * May be called on any member. Does nothing if the member is already listed with this disk ID.
 *
 * @throws ProposalError if a change fails, for example with `refused` while the old member may still be running
 */
export async function takeInAnew(
  raft: Pick<RaftNode<unknown>, 'members' | 'changeMembership'>,
  peer: RaftPeer,
  { promote = true, ...options }: CallOptions & { readonly promote?: boolean } = {},
): Promise<void> {
  const member = raft.members().find(({ id }) => id === peer.id);
  if (member?.disk !== undefined && member.disk === peer.disk) return;
  const lost = { address: peer.address };
  if (member) await raft.changeMembership({ type: 'remove', id: peer.id, lost }, options);
  await raft.changeMembership({ type: 'add-learner', member: peer, promote }, options);
}
