import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';

test("raises the priority of the calling thread if permitted, and leaves the main thread's priority unchanged", async () => {
  const source = `
    const { parentPort } = require('node:worker_threads');
    const { readlinkSync } = require('node:fs');
    import(${JSON.stringify(new URL('./thread-priority.ts', import.meta.url).href)}).then(({ makeThreadUrgent }) =>
      parentPort.postMessage({ urgent: makeThreadUrgent(), path: readlinkSync('/proc/thread-self') }));
    setTimeout(() => undefined, 60_000);`;
  const before = getPriority();
  const worker = new Worker(source, { eval: true });
  const [{ urgent, path }] = (await once(worker, 'message')) as [{ urgent: boolean; path: string }];
  // Parse after the program name, which may contain spaces: state is field 3, nice is field 19.
  const stat = readFileSync(`/proc/${path}/stat`, 'utf8');
  const nice = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[16]);
  await worker.terminate();
  expect(nice).toBe(urgent ? -10 : before);
  expect(getPriority()).toBe(before);
});
