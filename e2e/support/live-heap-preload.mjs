/**
 * Preloaded into members by `live-heap.ts`. On a signal that is otherwise ignored, it collects garbage and reports.
 * It is JavaScript because stripping types would add memory to every thread.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { queryObjects } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

const directory = process.env.LIVE_HEAP_DIRECTORY;
if (isMainThread && directory)
  process.on('SIGWINCH', () => {
    // Counting objects begins with a full collection, and needs no flag.
    queryObjects(class {});
    const file = `${directory}/live-heap-${process.pid}`;
    writeFileSync(`${file}.part`, String(process.memoryUsage().heapUsed));
    renameSync(`${file}.part`, file);
  });
