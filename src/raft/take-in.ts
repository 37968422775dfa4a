/**
 * Removes a member that has lost its data and adds it again with its new disk ID, so that its earlier votes and
 * acknowledgements no longer count.
 */
import type { CallOptions, RaftNode, RaftPeer } from './types.ts';

/**
 * May be called on any member. Repeating the call with the same disk ID changes nothing.
 *
 * @throws ProposalError `refused` while the old member still appears to respond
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
