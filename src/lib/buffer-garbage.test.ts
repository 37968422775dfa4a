import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

/** Many buffers pass through a thread with a small heap, which has been collected before; prints how often it was collected in full. */
const thread = `
  const { PerformanceObserver, constants } = await import('node:perf_hooks');
  const heap = Array.from({ length: 60_000 }, (_, number) => ({ number, list: [number] }));
  gc();
  let full = 0;
  new PerformanceObserver((list) => {
    full += list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
  }).observe({ entryTypes: ['gc'] });
  const passing = [];
  for (let turn = 0; turn < 800; turn++) {
    for (let count = 0; count < 80; count++) passing.push({ bytes: Buffer.allocUnsafeSlow(16_384) });
    passing.splice(0, passing.length - 40);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
  process.stdout.write(String(heap.length > 0 && full));`;

const module = JSON.stringify(new URL('./buffer-garbage.ts', import.meta.url).href);

function run(program: string, ...options: string[]): number {
  const args = ['--expose-gc', '--max-semi-space-size=4', '--heap-growing-percent=50', '--input-type=module'];
  const { stdout, stderr } = spawnSync(process.execPath, [...args, ...options, '--eval', program], {
    encoding: 'utf8',
  });
  if (!/^\d+$/.test(stdout)) throw new Error(stderr);
  return Number(stdout);
}

const fullCollections = (prelude: string) =>
  run(`${prelude}
    const { Worker } = await import('node:worker_threads');
    new Worker(${JSON.stringify(thread)}, { eval: true });`);

test('buffers that pass through do not make a thread collect its heap again and again', () => {
  const without = fullCollections('');
  expect(without).toBeGreaterThan(6);
  expect(fullCollections(`(await import(${module})).countBuffersApart();`)).toBeLessThan(without / 3);
});

/** The most MiB of buffers that wait for their collection while 60 MiB pass, 1 MiB at a time, each of which is needed until it is old. */
const waitingMiB = (prelude: string) =>
  run(
    `${prelude}
    const { getHeapStatistics } = await import('node:v8');
    const passing = [];
    let most = 0;
    for (let turn = 0; turn < 60; turn++) {
      passing.push(new Uint8Array(2 ** 20));
      gc({ type: 'minor' });
      passing.splice(0, passing.length - 4);
      await new Promise((resolve) => setTimeout(resolve, 5));
      most = Math.max(most, getHeapStatistics().external_memory);
    }
    process.stdout.write(String(Math.round(most / 2 ** 20)));`,
    // As `countBuffersApart` has it for threads.
    ...['--external-memory-accounted-in-global-limit', '--initial-old-space-size=48'],
  );

test('buffers that are old when they are garbage are collected in time', () => {
  expect(waitingMiB('')).toBeGreaterThan(40);
  expect(waitingMiB(`(await import(${module})).collectBuffers(8 * 2 ** 20, 1);`)).toBeLessThan(30);
});

test('what a burst leaves right after a collection is collected, too', () => {
  const collections = run(`
    const { collectBuffers } = await import(${module});
    const pause = () => new Promise((resolve) => setTimeout(resolve, 300));
    const burst = () => (globalThis.held = Array.from({ length: 10 }, () => new Uint8Array(2 ** 22)));
    let collections = 0;
    collectBuffers(8 * 2 ** 20, 1, () => {
      globalThis.held = undefined;
      gc();
      gc();
      if (++collections === 1) burst();
    });
    await pause();
    burst();
    await pause();
    await pause();
    process.stdout.write(String(collections));`);
  expect(collections).toBe(2);
});

test('a thread with a large heap is not stopped for them', () => {
  const collections = (items: number) =>
    run(`
      const { collectBuffers } = await import(${module});
      const heap = Array.from({ length: ${items} }, (_, number) => ({ number, list: [number] }));
      const collect = gc;
      let collections = 0;
      globalThis.gc = (...options) => {
        collections++;
        collect(...options);
      };
      collectBuffers(8 * 2 ** 20, 1);
      const passing = [];
      for (let turn = 0; turn < 60; turn++) {
        passing.push(new Uint8Array(2 ** 20));
        passing.splice(0, passing.length - 4);
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
      process.stdout.write(String(heap.length > 0 && collections));`);
  expect(collections(10_000)).toBeGreaterThan(1);
  expect(collections(1_500_000)).toBe(0);
});

test('a collection in steps frees what is old, and lets the thread go on meanwhile', () => {
  const turns = run(`
    const { collectInSteps } = await import(${module});
    globalThis.heap = Array.from({ length: 300_000 }, (_, number) => ({ number, list: [number] }));
    globalThis.old = {};
    const gone = new WeakRef(old);
    gc();
    await new Promise(setImmediate);
    delete globalThis.old;
    let turns = 0;
    let next = setImmediate(function count() {
      turns++;
      next = setImmediate(count);
    });
    await collectInSteps();
    clearImmediate(next);
    process.stdout.write(gone.deref() ? 'kept' : String(turns));`);
  expect(turns).toBeGreaterThan(1);
});
