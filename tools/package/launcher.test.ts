import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';

const root = mkdtempSync(join(tmpdir(), 'trimast-launcher-'));

// Sets up a checkout on a Debian host without Node.js. The user is not root, so that nothing can be installed.
beforeAll(() => {
  for (const directory of ['bin', 'src/cli']) mkdirSync(join(root, directory), { recursive: true });
  copyFileSync(join(import.meta.dirname, '../../trimast'), join(root, 'trimast'));
  writeFileSync(join(root, 'src/cli/main.ts'), '');
  writeFileSync(join(root, 'bin/id'), '#!/bin/sh\necho 1000\n', { mode: 0o755 });
  writeFileSync(join(root, 'bin/apt-get'), '#!/bin/sh\nexit 1\n', { mode: 0o755 });
});
afterAll(() => rmSync(root, { recursive: true }));

/** systemd sets INVOCATION_ID in every unit, also for the commands that cloud-init runs. */
const runInUnit = (command: string) =>
  spawnSync('/bin/sh', [join(root, 'trimast'), command], {
    env: { PATH: join(root, 'bin'), INVOCATION_ID: '1' },
    encoding: 'utf8',
  });

test.each(['master', 'agent', 'lb', 'prepare-master'])('the service "%s" names a missing package and stops', (name) => {
  const { status, stderr } = runInUnit(name);
  expect(stderr).toMatch(/A service installs no packages.*apt-get install --no-install-recommends nodejs npm/);
  expect(status).toBe(1);
});

test('a setup command in a systemd unit still tries to install packages', () => {
  expect(runInUnit('join').stderr).toContain('Install it as root');
});
