import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { violationsIn } from './check-base-library.ts';

const spawning = "import { spawn } from 'node:child_process';";

test.each([
  [spawning, 'run-program.ts'],
  ["const { exec } = await import('child_process');", 'run-program.ts'],
  ["import { setTimeout as delay } from 'node:timers/promises';", 'sleep.ts'],
  ["import * as timers from 'node:timers/promises';", 'sleep.ts'],
  ["import { backoffMs, delay } from '../client/backoff.ts';", 'sleep.ts'],
  ['await new Promise((resolve) => setTimeout(resolve, 100));', 'sleep.ts'],
  ['await new Promise<void>((done) => {\n  this.#clock.setTimer(f(a, b), done);\n});', 'sleep.ts'],
  ['const pauseMs = Math.min(maxMs, firstMs * 2 ** failures);', 'backoff.ts'],
  ['const pauseMs = FIRST_MS * Math.pow(2, failures);', 'backoff.ts'],
  ['pauseMs = Math.min(maxMs, pauseMs * 2);', 'backoff.ts'],
  ['setInterval(() => void look(), everyMs);', 'run-periodically.ts'],
  ['setInterval(() => look().catch(warn), everyMs);', 'run-periodically.ts'],
  ['await writeFile(keyFile, pem, { mode: 0o600 });', 'durable-file.ts'],
  ['pauseMs *= 2;', 'backoff.ts'],
  ["import ipaddr from 'ipaddr.js';", 'ip-address.ts'],
  ["const [head, tail] = address.split('::');", 'ip-address.ts'],
  ["address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);", 'ip-address.ts'],
  ['/^(\\d{1,3}\\.){3}\\d{1,3}$/.test(text);', 'ip-address.ts'],
])('%j must use %s', (source, replacement) => {
  expect(violationsIn('src/a.ts', source)).toEqual([expect.stringContaining(replacement)]);
});

test.each([
  ['src/a.ts', "import type { ChildProcess } from 'node:child_process';"],
  ['src/a.ts', "import { setImmediate } from 'node:timers/promises';"],
  ['src/a.ts', 'const timer = setTimeout(giveUp, timeoutMs);'],
  ['src/a.ts', 'const maxBytes = 64 * 2 ** 20;'],
  ['src/a.ts', 'setInterval(() => socket.ping(), everyMs);'],
  ['src/a.ts', "await writeFile(mark, '', { flush: true });"],
  ['src/a.test.ts', spawning],
  ['src/lib/process/start-program.ts', spawning],
])('%s may contain %j', (file, source) => {
  expect(violationsIn(file, source)).toEqual([]);
});

test('the check fails on a violation, and names its place', () => {
  const root = mkdtempSync(join(tmpdir(), 'trimast-check-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'src'));
  writeFileSync(join(root, 'src/a.ts'), `\n${spawning}`);
  const script = join(import.meta.dirname, 'check-base-library.ts');
  expect(spawnSync(process.execPath, [script, root], { encoding: 'utf8' })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('src/a.ts:2 uses child_process'),
  });
});
