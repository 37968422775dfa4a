import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/**
 * Creates 20 MiB of old-generation garbage, then calls the collector while busy, while idle, and again when nothing has
 * changed.
 */
const program = `
import { setTimeout as sleep } from 'node:timers/promises';
import { quietCollector } from ${JSON.stringify(join(import.meta.dirname, 'idle-gc.ts'))};
const collector = quietCollector();
let garbage = Array.from({ length: 200_000 }, (_, i) => ({ i, text: String(i) }));
for (const untilMs = performance.now() + 200; performance.now() < untilMs; ) garbage.length;
const answers = [collector()];
garbage = undefined;
const before = process.memoryUsage().heapUsed;
await sleep(2_000);
answers.push(collector(), process.memoryUsage().heapUsed < before - 5 * 2 ** 20);
await sleep(200);
answers.push(collector());
console.log(JSON.stringify(answers));
`;

test('collects only when the process is idle and there is garbage', () => {
  const args = ['--no-warnings', '--expose-gc', '--input-type=module', '--eval', program];
  expect(JSON.parse(execFileSync(process.execPath, args).toString())).toEqual([false, true, true, false]);
});
