import { expect, test } from 'vitest';
import { destinationNotes } from './destination-note.ts';

const policy = { metadata: {}, spec: { to: 's3://old/prod', schedule: '24h', keep: { last: 7 } } };

test.each([
  ['backup.to', 's3://new/prod', /stay in s3:\/\/old\/prod.*enable --to s3:\/\/new\/prod"/],
  ['backup.to', '/mnt/backups', /enable --to PLACE"/],
  ['backup.to', 's3://old/prod/', /^$/],
  ['backup.s3.credentials', 's3://old/prod', /^Volume backups adopt each changed/],
  ['backup.s3.credentials', 's3://new/prod', /^Volume backups keep their own/],
])('notes the effect on volume backups of changing %s, with state backups in %s', (key, stateTo, expected) => {
  expect(destinationNotes(policy, [key], stateTo).join('\n')).toMatch(expected);
  expect(destinationNotes(undefined, [key], stateTo)).toEqual([]);
});
