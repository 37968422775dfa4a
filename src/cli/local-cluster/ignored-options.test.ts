import { expect, test } from 'vitest';
import { ignoredOptionsWarning } from './ignored-options.ts';

test('names the options that an existing cluster ignores', () => {
  expect(ignoredOptionsWarning({ masters: 5, backup: true })).toBe('');
  expect(ignoredOptionsWarning({ backupTo: '/b', backup: false })).toContain('ignoring --backup-to, --no-backup\n');
});
