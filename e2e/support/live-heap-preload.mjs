/**
 * Preloaded into members by `live-heap.ts`. On a signal that is otherwise ignored, it collects garbage and reports.
 * It is JavaScript because stripping types would add memory to every thread.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isMainThread } from 'node:worker_threads';

const directory = process.env.LIVE_HEAP_DIRECTORY;
if (isMainThread && directory)
  process.on('SIGWINCH', () => {
    // Not `queryObjects`: it walks the whole heap as well, which stalls a large master until its agents leave.
    setFlagsFromString('--expose-gc');
    runInNewContext('gc')();
    const file = `${directory}/live-heap-${process.pid}`;
    writeFileSync(`${file}.part`, String(process.memoryUsage().heapUsed));
    renameSync(`${file}.part`, file);
  });
