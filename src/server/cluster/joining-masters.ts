/**
 * Finds the masters whose admission has begun and not finished. An admission stores a record without a key, adds the
 * master to Raft as a learner, and promotes it. The master announces its key once it is a member, so the record that a
 * removal may leave behind has one. Pure.
 */
import type { JoiningMaster } from '../../health/check.ts';
import type { RaftMember } from '../../raft/types.ts';
import type { MemberRecord } from './member-record.ts';

export function joiningMasters(members: readonly RaftMember[], records: readonly MemberRecord[]): JoiningMaster[] {
  const registered = registrations(members, records).filter(
    (record) =>
      !members.some(({ name, address }) => isSameHost(record, { name, raftAddress: address })) &&
      !records.some((other) => other.id > record.id && isSameHost(record, other)),
  );
  // A learner that is not promoted automatically is meant to stay one.
  const learners = members.filter(({ learner, promote }) => learner && promote);
  return [
    ...registered.map(({ id, name }) => ({ id, name, phase: 'registered' as const })),
    ...learners.map(({ id, name }) => ({ id, name: name || String(id), phase: 'learner' as const })),
  ];
}

/** Returns the records of admissions that have not reached Raft. Each attempt to join leaves one. */
export function registrations(members: readonly RaftMember[], records: readonly MemberRecord[]): MemberRecord[] {
  return records.filter(({ id, publicKey }) => publicKey === '' && !members.some((member) => member.id === id));
}

type Host = Pick<MemberRecord, 'name' | 'raftAddress'>;

export function isSameHost(one: Host, other: Host): boolean {
  return one.name === other.name || one.raftAddress === other.raftAddress;
}
