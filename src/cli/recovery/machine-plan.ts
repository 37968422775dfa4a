/** Plans `trimast recover` on one host, which can read only its own disk. Pure. */
import type { FolderReport } from '../../server/offline/state-folder.ts';

/** Another master, and what it reports. */
export interface OtherMaster {
  readonly name: string;
  /** Undefined if the master does not respond, or is not a voter with data. */
  readonly answer: { readonly lastIndex: number } | undefined;
}

export interface MachineSituation {
  readonly name: string;
  readonly raftClusterId: string;
  readonly report: FolderReport;
  readonly others: readonly OtherMaster[];
  /** A leader that still has a quorum. */
  readonly leader: string | undefined;
  /** Whether this host's master runs and reports that it has lost its data. */
  readonly isBlank?: boolean;
  /** Whether the master waits to be rebuilt and cannot vote, but still has its former data on disk. */
  readonly hasFormerData?: boolean;
}

export type MachinePlan =
  | { readonly type: 'refuse'; readonly reason: string }
  | { readonly type: 'recover'; readonly losses: readonly string[] };

/** Returns a reason to refuse the recovery, or undefined. It is checked before this host's master is stopped. */
export function refusalByLife({
  name,
  others,
  leader,
  isBlank,
  hasFormerData,
}: Omit<MachineSituation, 'report' | 'raftClusterId'>) {
  if (leader !== undefined)
    return leader === name
      ? `${leader} is the leader and has a quorum: nothing needs recovery`
      : `${leader} is the leader of a working cluster: nothing needs recovery. If this machine is not a member of that cluster, add it as a new master with "trimast reset --master-only" and "trimast join"`;
  if (others.length === 0 && !hasFormerData)
    return `${name} is the only master, so it needs no others for a quorum: start it (with systemd: "systemctl start trimast-master"), or restore a backup if its data is damaged`;
  const answering = others.filter(({ answer }) => answer).map((other) => other.name);
  if (isBlank && !hasFormerData)
    return `${name} has no data: run this command on a master that still has its data${answering.length > 0 ? `, such as ${answering[0]}` : ''}`;
  const quorum = Math.floor((others.length + 1) / 2) + 1;
  if (answering.length + (hasFormerData ? 0 : 1) < quorum) return undefined;
  return (
    `${answering.join(', ')} ${answering.length === 1 ? 'is' : 'are'} up, and together with ${name} that is a majority, which may elect a leader at any ` +
    'time. Check "trimast status"; if no leader is elected, stop the masters whose data is lost'
  );
}

export function planOnMachine({ name, raftClusterId, report, others }: Omit<MachineSituation, 'leader'>): MachinePlan {
  const refuse = (reason: string): MachinePlan => ({ type: 'refuse', reason });
  if (report.state === 'missing')
    return refuse(
      `there is no data in ${report.dataDir}: run this command on a master that still has its data, or restore a backup ("trimast backup restore FILE")`,
    );
  if (report.state === 'damaged') return refuse(`the data in ${report.dataDir} cannot be used: ${report.problem}`);
  if (report.identity?.clusterId !== raftClusterId)
    return refuse(
      `the data in ${report.dataDir} belongs to "${report.identity?.clusterId}", but the configuration is for "${raftClusterId}": they are from different clusters or epochs`,
    );
  const ahead = others.find(({ answer }) => answer && answer.lastIndex > report.lastIndex);
  const uncertain = report.lastIndex - report.commitIndex;
  const gone = others.map((other) => other.name);
  return {
    type: 'recover',
    losses: [
      ...(ahead
        ? [
            `${ahead.name} has more: its log ends at entry ${ahead.answer!.lastIndex}, that of ${name} at ${report.lastIndex}. Say no, and run this there.`,
          ]
        : []),
      ...(gone.length > 0
        ? [
            `Writes that were acknowledged by ${gone.join(' and ')} and had not reached ${name} are lost; nobody can tell how many. ` +
              `${name} ends at log entry ${report.lastIndex} of term ${report.lastTerm}.`,
            `${gone.join(' and ')} must not start again with the data that ${gone.length === 1 ? 'it has' : 'they have'}: ` +
              'together they could go on as the old cluster beside this one. Run "trimast reset --master-only" there before they join again.',
          ]
        : []),
      ...(uncertain > 0
        ? [
            `${name} did not know whether its last ${uncertain} ${uncertain === 1 ? 'entry was' : 'entries were'} committed. They are kept: ` +
              'a write whose client got no answer may therefore turn out to have happened.',
          ]
        : []),
    ],
  };
}
