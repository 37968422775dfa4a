import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';

const program = `
import { spawnDependent } from ${JSON.stringify(new URL('./dependent-process.ts', import.meta.url).href)};
const child = spawnDependent('sleep', ['600']);
child.once('spawn', () => console.log(child.pid));
setInterval(() => {}, 1_000);
`;

/** Whether the process is running. A zombie counts as not running. */
function runs(pid: number): boolean {
  const stat = `/proc/${pid}/stat`;
  return existsSync(stat) && !/\) [ZX] /.test(readFileSync(stat, 'utf8'));
}

it.skipIf(!existsSync('/usr/bin/setpriv'))('a dependent process exits when its parent is killed', async () => {
  const parent = spawn(process.execPath, ['--input-type=module-typescript', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const pid = await new Promise<number>((resolve) => parent.stdout.once('data', (text) => resolve(Number(text))));
  expect(runs(pid)).toBe(true);
  parent.kill('SIGKILL');
  for (let i = 0; i < 500 && runs(pid); i++) await sleep(20);
  expect(runs(pid)).toBe(false);
});
