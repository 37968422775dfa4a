import { expect, test } from 'vitest';
import type { RaftMember } from '../../raft/types.ts';
import { joiningMasters } from './joining-masters.ts';
import type { MemberRecord } from './member-record.ts';

const member = (id: number, more: Partial<RaftMember> = {}): RaftMember => {
  return { id, name: `m${id}`, address: `m${id}:3`, learner: false, ...more };
};
const record = (id: number, more: Partial<MemberRecord> = {}) =>
  ({ id, name: `m${id}`, raftAddress: `m${id}:3`, publicKey: '', ...more }) as MemberRecord;

test.each<[string, RaftMember[], MemberRecord[], string[]]>([
  ['a voter that has not announced its key', [member(2)], [record(2)], []],
  ['a master that never started', [], [record(2)], ['2 m2 registered']],
  ['the record of a removed master', [], [record(2, { publicKey: 'a2V5' })], []],
  ['two attempts of one host', [], [record(2), record(3, { name: 'm2' })], ['3 m2 registered']],
  ['an attempt of a host that has since joined', [member(3, { name: 'm2' })], [record(2)], []],
  ['an attempt under another name', [member(3, { address: 'm2:3' })], [record(2)], []],
  ['a learner that awaits promotion', [member(2, { learner: true, promote: true })], [record(2)], ['2 m2 learner']],
  ['a learner without a name', [member(2, { name: '', learner: true, promote: true })], [], ['2 2 learner']],
  ['a permanent learner', [member(2, { learner: true })], [record(2)], []],
])('%s', (_, members, records, expected) => {
  const found = joiningMasters([member(1), ...members], records);
  expect(found.map(({ id, name, phase }) => `${id} ${name} ${phase}`)).toEqual(expected);
});
