/** Sends a signal to a process together with the processes that it started. */
import { readdirSync, readFileSync } from 'node:fs';

/** Signals the process group that `pid` leads. */
export function signalGroup(pid: number, name: NodeJS.Signals): void {
  send(-pid, name);
}

/** Signals a process and its descendants. Where `/proc` does not list children, only the process gets the signal. */
export function signalTree(pid: number, name: NodeJS.Signals): void {
  // The tree is read first, because the children of a process that exits get another parent.
  const tree = new Set([pid]);
  for (const member of tree) for (const child of childrenOf(member)) tree.add(child);
  for (const member of tree) send(member, name);
}

function childrenOf(pid: number): number[] {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
      (readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').match(/\d+/g) ?? []).map(Number),
    );
  } catch {
    // The process has exited, or this system has no such file.
    return [];
  }
}

function send(target: number, name: NodeJS.Signals): void {
  try {
    process.kill(target, name);
  } catch {
    // The process has already exited, or belongs to another user.
  }
}
