/**
 * Linux schedules threads, not processes: one that others wait for can come before the rest of its process, and of the machine. For threads that do
 * little at a time, and late answers of which cost much: a heartbeat that comes late is an election.
 */
import { readlinkSync, writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { basename } from 'node:path';
import { type Clock, systemClock } from './clock.ts';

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

/** Three times what others get, and a third of what urgent threads do. */
const hurriedNice = -5;

/** For so long the calling thread comes before others, V8's helpers among them, but not before urgent ones. Where that is not allowed nothing happens. */
export function hurryThread(forMs: number, clock: Clock = systemClock): void {
  try {
    const id = threadId();
    const usual = getPriority(id);
    if (usual <= hurriedNice) return;
    setPriority(id, hurriedNice);
    clock.setTimer(forMs, () => setPriority(id, usual));
  } catch {
    // As for urgent threads.
  }
}

/** As in nice(1): a third of what others get. Much less, and on a machine that is always busy it would never be done. */
const givingWayNice = 5;
const sessionFile = '/proc/self/autogroup';

/**
 * This process, with its session, leaves most of a busy machine to others until the function that is returned is called. For work that nobody
 * waits for beside processes that serve; where they are on machines of their own it changes nothing. Without Linux' autogroups nothing happens.
 */
export function giveWay(): () => void {
  const set = (nice: number) => {
    try {
      writeFileSync(sessionFile, String(nice));
    } catch {
      // Not Linux, or autogroups are off.
    }
  };
  set(givingWayNice);
  return () => set(0);
}
