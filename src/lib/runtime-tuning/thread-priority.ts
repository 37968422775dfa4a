/**
 * Linux schedules threads, not processes: one that others wait for can come before the rest of its process, and of the machine. For threads that do
 * little at a time, and late answers of which cost much: a heartbeat that comes late is an election.
 */
import { readlinkSync } from 'node:fs';
import { setPriority } from 'node:os';
import { basename } from 'node:path';

/** See nice(1); 0 is what everybody has, -20 the most. */
const urgentNice = -10;

/** Puts the calling thread before others. False: the system has no such thing, or does not allow it (it takes root or CAP_SYS_NICE). */
export function makeThreadUrgent(): boolean {
  try {
    setPriority(threadId(), urgentNice);
    return true;
  } catch {
    return false;
  }
}

/** Calls of this kind that do not go through a pool are made by the thread itself. */
const threadId = () => Number(basename(readlinkSync('/proc/thread-self')));
