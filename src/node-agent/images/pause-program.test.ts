import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { pauseProgram } from './pause-program.ts';

const patiently = { timeout: 30_000 };

describe.runIf(process.platform === 'linux')('the pause program', () => {
  const directory = mkdtempSync(join(tmpdir(), 'trimast-pause-'));
  const file = join(directory, 'pause');
  let child: ChildProcess;
  const status = () => readFileSync(`/proc/${child.pid}/status`, 'utf8');
  const isWaiting = () => expect.poll(() => status(), patiently).toMatch(/^Name:\tpause$.*^State:\tS/ms);

  beforeAll(() => writeFileSync(file, pauseProgram()!, { mode: 0o755 }));
  afterEach(() => void child.kill('SIGKILL'));
  afterAll(() => rmSync(directory, { recursive: true }));

  test.each(['SIGTERM', 'SIGINT'] as const)('outlasts a stop, and exits with code 0 on %s', async (signal) => {
    child = spawn(file, ['-P']);
    await isWaiting();
    child.kill('SIGSTOP');
    await expect.poll(() => status(), patiently).toContain('State:\tT');
    child.kill('SIGCONT');
    await isWaiting();
    child.kill(signal);
    expect(await once(child, 'exit')).toEqual([0, null]);
  });

  test('leaves no zombie when a child exits', async () => {
    child = spawn('sh', ['-c', 'sleep 600 & echo $!; exec "$0"', file]);
    const orphan = Number(String(await once(child.stdout!, 'data')));
    await isWaiting();
    process.kill(orphan);
    await expect.poll(() => existsSync(`/proc/${orphan}`), patiently).toBe(false);
    await isWaiting();
  });
});
