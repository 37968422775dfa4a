/** Finds a lost quorum, masters that are missing, do not serve or do not vote yet, and the masters' own warnings. */
import { type Check, checkFailed, type JoiningMaster, type ObservedMaster } from '../check.ts';
import { type Problem, problemOf, type Subject, wholeCluster } from '../problem.ts';

export const masterCheck: Check = {
  name: 'the masters',
  readers: ['/debug/status', '/debug/masters', '/debug/control-plane'].map((path) => ({ type: 'path', path })),
  run: async (sources) => masterProblems(await sources.masters()),
};

export const masterWarningCheck: Check = {
  name: "the masters' warnings",
  readers: [{ type: 'path', path: '/debug/status' }],
  run: async (sources) => (await sources.masters()).flatMap(masterWarnings),
};

export const masterSubject = (name: string): Subject => ({ kind: 'Master', name });

/** Returns the master that claims to lead. If several do, the highest term wins. */
export function leaderOf(masters: readonly ObservedMaster[]): ObservedMaster | undefined {
  const leaders = masters.filter(({ status }) => status?.role === 'leader');
  return leaders.sort((a, b) => (b.status!.term ?? 0) - (a.status!.term ?? 0))[0];
}

const noLeader = problemOf(
  'no-leader',
  wholeCluster,
  'no master that answers knows a leader',
  'Start or reconnect a majority of the masters. Only if they are lost for good, see "trimast recover --help"',
);

export function masterProblems(masters: readonly ObservedMaster[]): Problem[] {
  const seenByLeader = leaderOf(masters)?.status?.problems;
  const problems = masters.flatMap(({ id, name, status, isOutOfReach }) => {
    const subject = masterSubject(name);
    const problem = status?.problem ?? seenByLeader?.[id];
    if (!status && isOutOfReach && problem === undefined)
      return checkFailed(`master ${name}`, 'its address cannot be reached from here', 'Run the command on a master');
    if (!status && !isOutOfReach) {
      const message = `master ${name} does not respond${problem === undefined ? '' : `: ${problem}`}`;
      const remedy = `Start it, or check its network. If it is lost for good, run "trimast member remove ${name}"`;
      return problemOf('master-unreachable', subject, message, remedy);
    }
    if (problem === undefined) return [];
    const kind = status?.problem === undefined ? 'replica-faulty' : 'master-failing';
    return problemOf(kind, subject, `master ${name}: ${problem}`, `Read the log of ${name}`);
  });
  // Only the leader's view is current, and another problem of a joining master says more.
  for (const master of leaderOf(masters)?.status?.joining ?? [])
    if (!problems.some(({ subject }) => subject.name === master.name)) problems.push(joiningProblem(master));
  return masters.some(({ status }) => status?.leaderId) ? problems : [noLeader, ...problems];
}

function joiningProblem({ name, phase }: JoiningMaster): Problem {
  const [state, advice] =
    phase === 'registered'
      ? ['it is not a member', 'run "trimast join" on its host again, or start its master']
      : ['it is a learner and does not vote', 'read its log and check its network'];
  const remedy = `If this lasts, ${advice}. To give it up, run "trimast member remove ${name}"`;
  return problemOf('master-joining', masterSubject(name), `master ${name} has not finished joining: ${state}`, remedy);
}

export function masterWarnings({ name, status }: ObservedMaster): Problem[] {
  const { warnings = [], keysWarning, spaceWarning } = status ?? {};
  return warnings.flatMap((text) => {
    // The store has its own check.
    if (spaceWarning !== undefined && text.startsWith(spaceWarning)) return [];
    const [kind, remedy] =
      text === keysWarning
        ? (['keys-not-exported', 'Export the keys before you need to restore on new hosts'] as const)
        : (['master-degraded', `Check the disk, the network and the log of ${name}`] as const);
    return problemOf(kind, masterSubject(name), `master ${name}: ${text}`, remedy);
  });
}
