/**
 * Preloaded into members by `live-heap.ts`. On SIGWINCH, it collects garbage and writes the heap size to a file. It is
 * JavaScript because stripping types would add memory to every thread.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isMainThread } from 'node:worker_threads';

const directory = process.env.LIVE_HEAP_DIRECTORY;
if (isMainThread && directory)
  process.on('SIGWINCH', () => {
    // Calls gc() instead of `v8.queryObjects`, which also walks the whole heap and stalls a large master until its
    // agents disconnect.
    setFlagsFromString('--expose-gc');
    runInNewContext('gc')();
    const file = `${directory}/live-heap-${process.pid}`;
    writeFileSync(`${file}.part`, String(process.memoryUsage().heapUsed));
    renameSync(`${file}.part`, file);
  });
