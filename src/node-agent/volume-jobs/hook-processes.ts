/**
 * Kills all processes of a hook. The runtime kills only the command itself, which leaves the rest of a pipeline
 * running. The others are found in the container's cgroup, by their session or by a variable that they inherit.
 */
import { endProcesses, listProcesses, readProcessFile } from '../../lib/process/process-table.ts';

const endWithinMs = 10_000;
/**
 * The maximum number of kill rounds. Several may be needed, because a process may fork between being listed and being
 * killed.
 */
const maxRounds = 10;

/** One run of a hook. */
export interface HookRun {
  readonly containerId: string;
  /** A `NAME=VALUE` pair in the hook's environment, with a value that no other run has. */
  readonly variable: string;
  /** The PID of the command, which is a session leader. Absent until it has started. */
  readonly pid?: number | undefined;
  /** Spares processes that have left the command's session. */
  readonly sparesDaemons?: boolean | undefined;
}

/** Kills the run's processes, except for spared daemons, and resolves to whether they are gone. */
export async function endHookProcesses(run: HookRun): Promise<boolean> {
  const { containerId, variable, pid: leader, sparesDaemons } = run;
  const hasVariable = async (pid: number) => (await readProcessFile(pid, 'environ')).split('\0').includes(variable);
  for (let round = 0; round < maxRounds; round++) {
    const pids: number[] = [];
    for (const { pid, session } of await listProcesses()) {
      if (!(await readProcessFile(pid, 'cgroup')).includes(containerId)) continue;
      if (session === leader || (!sparesDaemons && (await hasVariable(pid)))) pids.push(pid);
    }
    if (pids.length === 0) return true;
    if (!(await endProcesses(pids, endWithinMs))) return false;
  }
  return false;
}
