/** Plans a recovery from a lost quorum, from the contents of the surviving disks. Pure. */
import type { FolderReport } from '../../server/offline/state-folder.ts';
import { renderTable } from '../render-table.ts';

export interface Candidate extends FolderReport {
  readonly name: string;
  readonly running: boolean;
  /** The master is being rebuilt, so this data does not count toward a quorum. */
  readonly rebuilding?: boolean;
  /** Why this data was set aside. Absent for the master's current data. */
  readonly setAsideReason?: string;
}

export type RecoveryPlan =
  | { readonly type: 'refuse'; readonly reason: string }
  | {
      readonly type: 'recover';
      readonly from: Candidate;
      /** All masters except the one whose data is chosen. */
      readonly discarded: readonly Candidate[];
      /** The warnings to show before the confirmation. */
      readonly losses: readonly string[];
    };

const isCurrent = ({ setAsideReason }: Candidate): boolean => setAsideReason === undefined;

/** Returns the intact data of this cluster and epoch. Any other data counts as lost. */
function usableOf(candidates: readonly Candidate[], raftClusterId: string): Candidate[] {
  return candidates.filter(({ state, identity }) => state === 'ok' && identity?.clusterId === raftClusterId);
}

/**
 * Chooses the data in `fromDir`, or else the most up to date; current data wins a tie. Returns a refusal if `fromDir`
 * is unusable or, without `fromDir`, if a newer version wrote some of the data. Otherwise, if no data is usable,
 * neither field is set.
 */
export function chooseSource(
  candidates: readonly Candidate[],
  raftClusterId: string,
  fromDir?: string,
): { readonly from?: Candidate | undefined; readonly refusal?: string } {
  const usable = usableOf(candidates, raftClusterId);
  if (fromDir !== undefined) {
    const from = usable.find(({ dataDir }) => dataDir === fromDir);
    const choices = usable.map(({ dataDir }) => dataDir).join(', ') || 'none';
    return from
      ? { from }
      : { refusal: `"${fromDir}" holds no usable data of this cluster. Directories with usable data: ${choices}` };
  }
  const newer = candidates.find(({ problemReason }) => problemReason === 'format');
  if (newer)
    return {
      refusal: `the data in ${newer.dataDir} was written by a newer version of Trimast: use that version, or choose other data with --from`,
    };
  const [from] = usable.sort(
    (a, b) => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex || Number(isCurrent(b)) - Number(isCurrent(a)),
  );
  return { from };
}

/** The warning that goes with data that was set aside; empty for current data. */
export function describeSetAside({ dataDir, setAsideReason }: Candidate): string[] {
  if (setAsideReason === undefined) return [];
  return [
    `The state comes from ${dataDir}, which was set aside (${setAsideReason}). It passes its checksums, but lacks all ` +
      'later writes: check whether a backup is newer. --from chooses other data.',
  ];
}

export function planRecovery(all: readonly Candidate[], raftClusterId: string, fromDir?: string): RecoveryPlan {
  const candidates = all.filter(isCurrent);
  const quorum = Math.floor(candidates.length / 2) + 1;
  const usable = usableOf(candidates, raftClusterId).filter(({ rebuilding }) => !rebuilding);
  if (usable.length >= quorum) {
    return {
      type: 'refuse',
      reason:
        `${usable.length} of ${candidates.length} masters (${usable.map(({ name }) => name).join(', ')}) have their data, which is a ` +
        'quorum. Nothing is lost: start them with "trimast up"',
    };
  }
  const { from, refusal } = chooseSource(all, raftClusterId, fromDir);
  if (!from) {
    return {
      type: 'refuse',
      reason: refusal ?? 'no master has data that can be used: restore a backup with "trimast backup restore"',
    };
  }
  const discarded = candidates.filter(({ name }) => name !== from.name);
  const unused = usable.filter((one) => one !== from);
  const losses = [...describeSetAside(from), ...describeLosses(from, unused, discarded)];
  return { type: 'recover', from, discarded, losses };
}

function describeLosses(from: Candidate, unused: readonly Candidate[], discarded: readonly Candidate[]): string[] {
  const gone = discarded.filter((one) => !unused.includes(one)).map(({ name }) => name);
  const losses = [
    `Writes that were acknowledged by ${gone.join(' and ')} and had not reached ${from.name} are lost; nobody can tell how many. ` +
      `${from.name} ends at log entry ${from.lastIndex} of term ${from.lastTerm}.`,
  ];
  const uncertain = from.lastIndex - from.commitIndex;
  if (uncertain > 0) {
    losses.push(
      `${from.name} did not know whether its last ${uncertain} ${uncertain === 1 ? 'entry was' : 'entries were'} committed. They are kept: ` +
        'a write whose client got no answer may therefore turn out to have happened.',
    );
  }
  for (const other of unused) {
    const isAhead = (other.lastTerm - from.lastTerm || other.lastIndex - from.lastIndex) > 0;
    const entries = from.lastTerm === other.lastTerm ? `${Math.abs(from.lastIndex - other.lastIndex)} entries ` : '';
    losses.push(`${other.name} is ${entries}${isAhead ? 'ahead of' : 'behind'} ${from.name}; its data is not used.`);
  }
  return losses;
}

export function renderCandidates(candidates: readonly Candidate[]): string {
  const label = (one: Candidate) => (isCurrent(one) ? one.name : `${one.name}/${one.dataDir.split('/').at(-1)}`);
  const rows = candidates.map((one) => [
    label(one),
    one.running ? 'running' : 'down',
    one.problemReason === 'format' ? 'too new' : one.state,
    one.state === 'missing' ? '-' : String(one.lastTerm),
    one.state === 'missing' ? '-' : String(one.lastIndex),
    one.state === 'missing' ? '-' : String(one.commitIndex),
    one.state === 'missing' ? '-' : String(one.snapshotIndex),
    one.identity?.clusterId ?? '-',
  ]);
  const header = ['NAME', 'PROCESS', 'DATA', 'TERM', 'LAST', 'COMMITTED', 'SNAPSHOT', 'CLUSTER#EPOCH'];
  const problems = candidates.flatMap((one) => (one.problem ? [`${label(one)}: ${one.problem}\n`] : []));
  return renderTable([header, ...rows]) + problems.join('');
}
