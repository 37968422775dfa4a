/**
 * Computes the configuration that a change leads to, or the reason to refuse it (Raft dissertation, chapter 4). The
 * functions are pure; the leader supplies its view of the members.
 *
 * A change that affects no majority (learners, addresses) is a single entry. Other changes go through a joint
 * configuration, which needs majorities of both the old and the new voters (section 4.3). The leader leaves the joint
 * configuration as soon as it is committed.
 */
import { isJoint, maxMembers, memberOf, peerOf } from './configuration.ts';
import type { Configuration, Member, MembershipChange } from './types.ts';

/** The leader's view of a member. */
export interface MemberState {
  /** Whether the member responded within an election timeout. */
  readonly active: boolean;
  /** Whether the member receives entries as fast as they are written (section 4.2.1). */
  readonly caughtUp: boolean;
  /** How long the member has been silent, in maximum election timeouts. Default 0. */
  readonly silentTimeouts?: number;
  /** The highest index that the member has acknowledged to this leader. Default 0. */
  readonly matchIndex?: number;
}

/**
 * The number of maximum election timeouts (about ten seconds by default) for which a member must be silent before it
 * may move to another address. This gives it time to restart at its old address; until then, a caller with the same ID
 * elsewhere may be a copy.
 */
export const movedAfterTimeouts = 32;

export interface MembershipView {
  readonly configuration: Configuration;
  /**
   * The leader's last entry from before its own term, if any. A log at least as up to date holds everything committed
   * in earlier terms.
   */
  readonly inherited?: { readonly index: number; readonly term: number };
  readonly state: (id: number) => MemberState;
}

export type ChangePlan =
  | { readonly ok: true; readonly configuration: Configuration }
  | { readonly ok: false; readonly message: string };

const refuse = (message: string): ChangePlan => ({ ok: false, message });

export function planChange(view: MembershipView, change: MembershipChange): ChangePlan {
  const { configuration } = view;
  if (isJoint(configuration)) return refuse('another membership change is in progress: try again when it has finished');
  switch (change.type) {
    case 'add-learner':
      return planAdd(configuration, { ...peerOf(change.member), ...(change.promote ? { promote: true } : {}) });
    case 'promote':
      return planPromote(view, change.id);
    case 'remove':
      return (change.lost && stillThere(view, change.id, change.lost.address)) ?? planRemove(view, change.id);
    case 'replace':
      return planReplace(configuration, change.id, change.by);
    case 'update-address':
      return (change.moved && notMoved(view, change)) ?? planAddress(configuration, change.id, change.address);
  }
}

/**
 * The prefix of a refusal meaning that the caller is a duplicate, and that the other instance is the real member. Other
 * members match the text, possibly in another version, so it must not change.
 */
export const copyRefusal = 'there are two of ';

/**
 * The prefix of a refusal meaning that the member may rejoin only without its data. It may have acknowledged entries
 * that its log lacks, and a voter must never forget an acknowledgement. Other members match the text, so it must not
 * change.
 */
export const outdatedRefusal = 'out of date is ';

/** Returns a refusal if the member may still be running, so that the caller at `address` cannot take its place. */
function stillThere({ configuration, state }: MembershipView, id: number, address: string): ChangePlan | undefined {
  const member = memberOf(configuration, id);
  if (!member) return undefined;
  const { active, silentTimeouts = 0 } = state(id);
  const who = `member ${id}${member.name && ` (${member.name})`}`;
  // Two processes cannot share an address, so the member's previous process has exited. It counts as active until it
  // times out.
  if (address === member.address)
    return active ? refuse(`${who} still appears to be active: try again in a moment`) : undefined;
  if (active)
    return refuse(
      `${copyRefusal}${who}: the member is active at ${member.address}, so the caller at ${address} is a copy of it or has the same name`,
    );
  if (silentTimeouts < movedAfterTimeouts)
    return refuse(
      `${who} may still be running at ${member.address}: the caller at ${address} can take its place once that address has been silent for longer`,
    );
  return undefined;
}

function notMoved(view: MembershipView, change: MembershipChange & { type: 'update-address' }): ChangePlan | undefined {
  const { id, address, moved } = change;
  const { inherited } = view;
  const { matchIndex = 0 } = view.state(id);
  const member = memberOf(view.configuration, id);
  if (member && moved!.lastIndex > 0 && moved!.lastIndex < matchIndex)
    return refuse(
      `${copyRefusal}member ${id} (${member.name}): the member is at ${member.address}, and the caller at ${address} lacks entries that the member has acknowledged, ` +
        'so the caller is an old copy of it',
    );
  const refusal = stillThere(view, id, address);
  if (refusal || !member || !inherited) return refusal;
  const { lastIndex, lastTerm = inherited.term } = moved!;
  const hasAll = lastTerm > inherited.term || (lastTerm === inherited.term && lastIndex >= inherited.index);
  if (lastIndex === 0 || hasAll) return undefined;
  return refuse(
    `${outdatedRefusal}the log of member ${id} (${member.name}) at ${address}: it ends at entry ${lastIndex}, and it is unknown whether the member has ` +
      `acknowledged the later entries up to ${inherited.index}; the member must rejoin without its data`,
  );
}

/** Returns the final configuration, or undefined if `configuration` is not joint. */
export function leaveJoint(configuration: Configuration): Configuration | undefined {
  if (!isJoint(configuration)) return undefined;
  const { members, incoming, learners } = configuration;
  return {
    members: members.filter(({ id }) => incoming.includes(id) || learners.includes(id)),
    incoming,
    outgoing: [],
    learners,
  };
}

function planAdd(configuration: Configuration, member: Member): ChangePlan {
  const { members, learners } = configuration;
  if (!Number.isSafeInteger(member.id) || member.id <= 0)
    return refuse(`"${member.id}" is not a valid member ID: it must be a whole number above 0`);
  if (memberOf(configuration, member.id)) return refuse(`member ${member.id} is already in the cluster`);
  const taken = sameNameOrAddress(members, member);
  if (taken) return refuse(taken);
  if (members.length >= maxMembers) return refuse(`the cluster has ${maxMembers} members, which is the limit`);
  return {
    ok: true,
    configuration: { ...configuration, members: sorted([...members, member]), learners: [...learners, member.id] },
  };
}

function planPromote(view: MembershipView, id: number): ChangePlan {
  const { configuration } = view;
  if (!memberOf(configuration, id)) return refuse(unknownMember(configuration, id));
  if (!configuration.learners.includes(id)) return refuse(`member ${id} is already a voter`);
  const behind = notCaughtUp(view, id);
  if (behind) return refuse(behind);
  const replaced = memberOf(configuration, id)!.replaces;
  const left = replaced !== undefined && configuration.incoming.includes(replaced) ? replaced : undefined;
  const incoming = [...configuration.incoming.filter((voter) => voter !== left), id];
  return joint(view, incoming, (member) => (member.id === id ? peerOf(member) : member));
}

function planRemove(view: MembershipView, id: number): ChangePlan {
  const { configuration } = view;
  const { members, incoming, learners } = configuration;
  if (!memberOf(configuration, id)) return refuse(unknownMember(configuration, id));
  if (learners.includes(id)) {
    const left = { members: members.filter((one) => one.id !== id), learners: learners.filter((one) => one !== id) };
    return { ok: true, configuration: { ...configuration, ...left } };
  }
  if (incoming.length === 1) return refuse(`member ${id} is the last voter and cannot be removed`);
  return joint(
    view,
    incoming.filter((voter) => voter !== id),
    (member) => (member.replaces === id ? { ...peerOf(member), promote: true } : member),
  );
}

function planReplace(configuration: Configuration, id: number, by: Member): ChangePlan {
  if (!memberOf(configuration, id)) return refuse(unknownMember(configuration, id));
  if (!configuration.incoming.includes(id))
    return refuse(
      `member ${id} is a learner, and only a voter can be replaced: remove it and add the new member instead`,
    );
  const successor = configuration.members.find(({ replaces }) => replaces === id);
  if (successor) return refuse(`member ${successor.id} is already replacing member ${id}`);
  return planAdd(configuration, { ...peerOf(by), replaces: id });
}

function planAddress(configuration: Configuration, id: number, address: string): ChangePlan {
  const { members } = configuration;
  const known = memberOf(configuration, id);
  if (!known) return refuse(unknownMember(configuration, id));
  if (!/^.+:\d+$/.test(address)) return refuse(`"${address}" is not a valid address: it must be host:port`);
  const taken = sameNameOrAddress(
    members.filter((member) => member.id !== id),
    { ...known, address },
  );
  if (taken) return refuse(taken);
  const changed = members.map((member) => (member.id === id ? { ...member, address } : member));
  return { ok: true, configuration: { ...configuration, members: changed } };
}

/**
 * Plans a change of voters. A majority of the new voters must be active, so that the change can complete and the
 * cluster stays available.
 */
function joint(view: MembershipView, incoming: readonly number[], describe: (member: Member) => Member): ChangePlan {
  const { configuration, state } = view;
  const silent = incoming.filter((id) => !state(id).active);
  const needed = (incoming.length >> 1) + 1;
  if (incoming.length - silent.length < needed)
    return refuse(
      `only ${incoming.length - silent.length} of the resulting voters (${incoming.join(', ')}) responded, and a majority of ${needed} is ` +
        `needed: bring back ${silent.length === 1 ? 'member' : 'members'} ${silent.join(', ')} first`,
    );
  return {
    ok: true,
    configuration: {
      members: configuration.members.map(describe),
      incoming: incoming.toSorted((a, b) => a - b),
      outgoing: configuration.incoming,
      learners: configuration.learners.filter((id) => !incoming.includes(id)),
    },
  };
}

function notCaughtUp({ state }: MembershipView, id: number): string | undefined {
  const { active, caughtUp } = state(id);
  if (!active) return `member ${id} is not responding: start it, and promote it when it has caught up`;
  return caughtUp ? undefined : `member ${id} is not caught up yet: try again later`;
}

function sameNameOrAddress(members: readonly Member[], { name, address }: Member): string | undefined {
  for (const member of members) {
    // A member that was added by address only has no name yet.
    if (member.name === name && name !== '') return `member ${member.id} already has the name "${name}"`;
    if (member.address === address) return `member ${member.id} already has the address "${address}"`;
  }
  return undefined;
}

/** The prefix of a refusal for an ID that is not a member's. Other members match the text, so it must not change. */
export const unknownMemberRefusal = 'there is no member ';

function unknownMember({ members }: Configuration, id: number): string {
  return `${unknownMemberRefusal}${id}; the members are ${members.map((member) => `${member.id} ("${member.name}")`).join(', ')}`;
}

/** Returns the status, under `configuration`, of a change whose first entry is committed. */
export function changeOutcome(
  change: MembershipChange,
  configuration: Configuration,
): 'complete' | 'pending' | 'cancelled' {
  if (isJoint(configuration)) return 'pending';
  if (change.type !== 'replace') return 'complete';
  if (configuration.incoming.includes(change.by.id)) return 'complete';
  return memberOf(configuration, change.by.id) ? 'pending' : 'cancelled';
}

/** Whether the change removes or replaces member `id`. */
export function leaves(change: MembershipChange, id: number): boolean {
  return (change.type === 'remove' || change.type === 'replace') && change.id === id;
}

const sorted = (members: readonly Member[]) => members.toSorted((one, other) => one.id - other.id);

const changeVersion = 1;

/** Encodes the command of a `change` proposal, as UTF-8 JSON with a version. */
export function encodeChange(change: MembershipChange): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ version: changeVersion, ...change }));
}

/** Returns undefined for an unknown version or type. @throws SyntaxError if the bytes are not JSON */
export function decodeChange(bytes: Uint8Array): MembershipChange | undefined {
  const { version, ...change } = JSON.parse(new TextDecoder().decode(bytes)) as { version: number } & MembershipChange;
  const known = ['add-learner', 'promote', 'remove', 'replace', 'update-address'].includes(change.type);
  return version === changeVersion && known ? change : undefined;
}
