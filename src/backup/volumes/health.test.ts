import { expect, test } from 'vitest';
import type { PolicyStatus } from '../../api/volume-backups/types.ts';
import { healthOf } from './health.ts';

const spec = { to: '/backups', schedule: '24h', keep: { last: 7 }, limitPause: true };
const notes = (status: PolicyStatus) => healthOf({ policy: { spec, status }, backups: [] }, 0)?.notes;

test('notes that upgraded agents expire no backups while the leader predates completion records', () => {
  expect(notes({ observedGeneration: 1 })).toEqual([expect.stringContaining('until the masters are upgraded')]);
  expect(notes({ observedGeneration: 1, cluster: 'a#1', owner: 'a#1' })).toBeUndefined();
  expect(notes({})).toBeUndefined();
});

test('a restored cluster notes that the repository may hold backups that its state does not record', () => {
  const notesOf = (cluster: string) =>
    healthOf({ policy: { spec, status: { cluster } }, backups: [{ metadata: { name: 'a' } }] }, 0)?.notes;
  expect(notesOf('a#2/r')).toEqual([expect.stringContaining('trimast volume backup list -A')]);
  expect(notesOf('a#1')).toBeUndefined();
});
