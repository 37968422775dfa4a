import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { MachinePaths } from './machine-paths.ts';
import { machineServices } from './services.ts';
import { pauseFileOf } from './supervisor.ts';

it('without systemd, stopping a service writes its pause file even after a reboot has emptied /run', async () => {
  const paths = new MachinePaths(mkdtempSync(join(tmpdir(), 'trimast-services-')));
  onTestFinished(() => rmSync(paths.root, { recursive: true }));
  await machineServices(paths, { foreground: true }).end('master');
  expect(existsSync(pauseFileOf(paths, 'master'))).toBe(true);
});
