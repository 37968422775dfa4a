import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { endHookProcesses } from './hook-processes.ts';

test("a daemon that inherited a hook's environment variable is killed, unless sparesDaemons is set", async () => {
  const id = randomUUID();
  const daemon = spawn('cat', { detached: true, env: { PATH: process.env.PATH, HOOK_ID: id } });
  onTestFinished(() => void daemon.kill());
  const exited = once(daemon, 'exit');
  const echo = () => {
    daemon.stdin.write('up');
    return Promise.race([once(daemon.stdout, 'data').then(String), exited]);
  };
  await echo();
  // Every cgroup matches the empty ID, and only this daemon has the variable.
  const run = { containerId: '', variable: `HOOK_ID=${id}` };
  await endHookProcesses({ ...run, sparesDaemons: true });
  expect(await echo()).toBe('up');
  await endHookProcesses(run);
  expect(await exited).toEqual([null, expect.stringMatching(/^SIG/)]);
});
