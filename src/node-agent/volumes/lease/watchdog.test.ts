import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { silentLogger } from '../../../lib/logger.ts';
import { startWatchdog } from './watchdog.ts';

let root: string;
let folder: string;
/** A fake cgroup directory that lists the pod's processes. */
let cgroup: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'trimast watchdog-'));
  folder = join(root, 'lease');
  cgroup = join(root, 'cgroup');
  mkdirSync(join(folder, 'pods'), { recursive: true });
  mkdirSync(join(cgroup, 'container'), { recursive: true });
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const uptime = () => Math.floor(Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]) * 100);

it("kills a pod's processes when the lease expires and not before, and exits when no pods are left", async () => {
  const child = spawn('sleep', ['600']);
  // A process in another PID namespace is listed as 0, which must not make the watchdog kill its own process group.
  writeFileSync(join(cgroup, 'container', 'cgroup.procs'), `0\n${child.pid}\n`);
  writeFileSync(join(cgroup, 'cgroup.procs'), '');
  writeFileSync(join(folder, 'pods', 'uid'), `cgroup ${cgroup}\nmounts ${root}/nothing\n`);
  const untilAt = uptime() + 250;
  writeFileSync(join(folder, 'lease'), `${untilAt} 0 boot epoch\n`);
  const ended = new Promise<void>((resolve) => startWatchdog(folder, silentLogger, resolve));
  await once(child, 'exit');
  expect(child.signalCode).toBe('SIGKILL');
  expect(uptime()).toBeGreaterThanOrEqual(untilAt);
  rmSync(join(folder, 'pods', 'uid'));
  await ended;
});

it('exits when a newer watchdog starts', async () => {
  writeFileSync(join(folder, 'pods', 'uid'), '');
  writeFileSync(join(folder, 'lease'), `${uptime() + 100_000} 0 boot epoch\n`);
  const first = new Promise<void>((resolve) => startWatchdog(folder, silentLogger, resolve));
  await expect.poll(() => existsSync(join(folder, 'watchdog'))).toBe(true);
  const second = new Promise<void>((resolve) => startWatchdog(folder, silentLogger, resolve));
  await first;
  rmSync(join(folder, 'pods', 'uid'));
  await second;
});

const mayMount = (() => {
  const place = mkdtempSync(join(tmpdir(), 'trimast-mount-'));
  try {
    execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', place], { stdio: 'ignore' });
    execFileSync('umount', [place]);
    return true;
  } catch {
    return false;
  } finally {
    rmSync(place, { recursive: true, force: true });
  }
})();

it.runIf(mayMount)("unmounts the pod's mounts, innermost first, also if their names have spaces", async () => {
  const place = join(root, 'a pod', 'data');
  for (const target of [place, join(place, 'inner')]) {
    mkdirSync(target, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', target]);
  }
  const written = `${root}/a pod`.replaceAll(' ', '\\040');
  writeFileSync(join(folder, 'pods', 'uid'), `mounts ${written}\n`);
  writeFileSync(join(folder, 'lease'), '0 0 boot epoch\n');
  const ended = new Promise<void>((resolve) => startWatchdog(folder, silentLogger, resolve));
  await expect.poll(() => readFileSync('/proc/self/mountinfo', 'utf8').includes(written)).toBe(false);
  rmSync(join(folder, 'pods', 'uid'));
  await ended;
});
