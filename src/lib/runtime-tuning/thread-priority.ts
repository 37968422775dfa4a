/**
 * Raises the scheduling priority of one thread, which Linux allows. Use it for threads that do little work but are
 * latency-sensitive: a late heartbeat causes an election.
 */
import { readlinkSync } from 'node:fs';
import { setPriority } from 'node:os';
import { basename } from 'node:path';

/** See nice(1): 0 is the default, and -20 the highest priority. */
const urgentNice = -10;

/**
 * Raises the calling thread's priority. Returns false if that is unsupported or not permitted (it needs root or
 * CAP_SYS_NICE).
 */
export function makeThreadUrgent(): boolean {
  try {
    setPriority(threadId(), urgentNice);
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns the calling thread's ID. The read must be synchronous, so that it runs on this thread and not in the thread
 * pool.
 */
const threadId = () => Number(basename(readlinkSync('/proc/thread-self')));
