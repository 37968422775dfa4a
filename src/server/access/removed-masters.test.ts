import { expect, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import type { MemberDirectory } from '../cluster/member-directory.ts';
import type { MemberRecord } from '../cluster/member-record.ts';
import { revokeMaster } from './removed-masters.ts';

test.each([
  ['a member', 1, ['trimast:master:m1']],
  ['a master that has not finished joining', 2, ['trimast:master:m2']],
  ["no one for an attempt to join under a member's name", 3, []],
  ['no one for an unknown ID', 4, []],
])('a removal revokes %s', async (_title, id, expected) => {
  const directory = { list: () => [{ id: 1, name: 'm1' }] } as unknown as MemberDirectory;
  const names: Record<number, string> = { 2: 'm2', 3: 'm1' };
  const registry = { get: (id: number) => (names[id] ? ({ id, name: names[id] } as MemberRecord) : undefined) };
  const revoked: string[] = [];
  const revoke = async (name: string) => void revoked.push(name);
  await revokeMaster({ revoke } as never, directory, id, silentLogger, registry);
  expect(revoked).toEqual(expected);
});
