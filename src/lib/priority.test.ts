import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { text } from 'node:stream/consumers';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { ManualClock } from './clock.ts';
import { hurryThread } from './priority.ts';

test('only the thread that asks for it becomes urgent', async () => {
  const source = `
    const { parentPort } = require('node:worker_threads');
    const { readlinkSync } = require('node:fs');
    import(${JSON.stringify(new URL('./priority.ts', import.meta.url).href)}).then(({ makeThreadUrgent }) =>
      parentPort.postMessage({ urgent: makeThreadUrgent(), path: readlinkSync('/proc/thread-self') }));
    setTimeout(() => undefined, 60_000);`;
  const before = getPriority();
  const worker = new Worker(source, { eval: true });
  const [{ urgent, path }] = (await once(worker, 'message')) as [{ urgent: boolean; path: string }];
  // Behind the name of the program, which may have spaces: state is field 3, nice is field 19.
  const stat = readFileSync(`/proc/${path}/stat`, 'utf8');
  const nice = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[16]);
  await worker.terminate();
  expect(nice).toBe(urgent ? -10 : before);
  expect(getPriority()).toBe(before);
});

const mayHurry = spawnSync('nice', ['-n', '-1', 'true']).stderr.length === 0;

test('a thread that was hurried, also twice, is as before when the time is over', () => {
  const clock = new ManualClock();
  const before = getPriority();
  hurryThread(1_000, clock);
  hurryThread(2_000, clock);
  expect(getPriority()).toBe(mayHurry ? Math.min(before, -5) : before);
  clock.advance(2_000);
  expect(getPriority()).toBe(before);
});

test.skipIf(!existsSync('/proc/self/autogroup'))('a session gives way until it is told to end that', async () => {
  const program = `
    const { readFileSync } = await import('node:fs');
    const { giveWay } = await import(${JSON.stringify(new URL('./priority.ts', import.meta.url).href)});
    const nice = () => Number(/nice (.*)/.exec(readFileSync('/proc/self/autogroup', 'utf8'))[1]);
    const end = giveWay();
    const during = nice();
    end();
    process.stdout.write(JSON.stringify([during, nice()]));`;
  // Detached: a session of its own, not that of the tests.
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program], { detached: true });
  expect(JSON.parse(await text(child.stdout))).toEqual([5, 0]);
});
