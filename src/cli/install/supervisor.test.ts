import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { runningProcess } from '../host/pid-file.ts';
import { inspectProcess, signalProcess } from '../host/processes.ts';
import { MachinePaths } from './machine-paths.ts';
import { configOf, pauseFileOf, supervise } from './supervisor.ts';

let paths: MachinePaths;
let before: string | undefined;
let stop: AbortController;
let ended: Promise<void>;

/** Replaces containerd with a program that only waits. */
beforeEach(() => {
  paths = new MachinePaths(mkdtempSync(join(tmpdir(), 'trimast-supervisor-')));
  const bin = join(paths.root, 'bin');
  for (const folder of [bin, paths.configDir]) mkdirSync(folder, { recursive: true });
  writeFileSync(join(bin, 'containerd'), '#!/bin/sh\necho started\nexec sleep 1000\n', { mode: 0o755 });
  before = process.env.PATH;
  process.env.PATH = `${bin}:${before}`;
  stop = new AbortController();
  ended = supervise(paths, stop.signal, () => undefined);
});
afterEach(async () => {
  stop.abort();
  await ended;
  process.env.PATH = before;
  rmSync(paths.root, { recursive: true, force: true });
});

const running = () => runningProcess(paths.runDir, 'containerd');

async function until<T>(probe: () => T | undefined | false): Promise<T> {
  for (;;) {
    const found = probe();
    if (found) return found;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

test('runs a service that has a configuration, restarts it when it dies, and stops it while a pause file exists and on shutdown', async () => {
  expect(running()).toBeUndefined();
  writeFileSync(configOf(paths, 'containerd'), '');
  const first = await until(running);
  signalProcess(first, 'SIGKILL');
  const second = await until(() => running()?.pid !== first.pid && running());
  await until(() => readFileSync(join(paths.logsDir, 'containerd.log'), 'utf8').startsWith('started\n'));
  writeFileSync(pauseFileOf(paths, 'containerd'), '');
  await until(() => !running());
  rmSync(pauseFileOf(paths, 'containerd'));
  const third = await until(running);
  expect(third.pid).not.toBe(second.pid);
  stop.abort();
  await ended;
  expect(inspectProcess(third.pid)).toBeUndefined();
});
