import { expect, test } from 'vitest';
import { versionLine } from './master-versions.ts';

const commit = '0123456789abcdef0123456789abcdef01234567';
const master = { role: 'follower', version: '0.3.0', commit };

test('shows one build for equal masters, and ignores members that did not respond', () => {
  expect(versionLine([master, master, {}])).toBe('version: 0.3.0 (commit 0123456789ab)\n');
  expect(versionLine([{ role: 'leader', version: '0.3.0' }])).toBe('version: 0.3.0\n');
});

test('counts the masters of each build, also when only the commit differs', () => {
  expect(versionLine([master, { ...master, commit: `${commit}-dirty` }, { role: 'leader' }])).toBe(
    'version: 0.3.0 (commit 0123456789ab) on 1 of 3, 0.3.0 (commit 0123456789ab-dirty) on 1 of 3, not reported on 1 of 3\n',
  );
});

test('shows nothing if no master reports a version', () => {
  expect(versionLine([{ role: 'leader' }, {}])).toBe('');
});
