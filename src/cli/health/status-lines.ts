/** The problems that `trimast status` prints in addition to its table and the lines below it. Pure. */
import { nothingChecked } from '../../health/check.ts';
import { boundedList, type Problem } from '../../health/problem.ts';
import type { ClusterStatus } from '../commands/status.ts';

/**
 * Whether the table, a member's own lines or the section on volume backups show the problem. They lack what a master
 * has reported only through a load balancer.
 */
function isShown({ kind, subject }: Problem, { members, volumeBackups }: ClusterStatus, isAllDown: boolean): boolean {
  const masters = members.filter((member) => member.kind === 'master');
  const isLeaderSeen = masters.some(({ role }) => role === 'leader');
  switch (kind) {
    case 'no-leader':
      return isAllDown || masters.some(({ role, problem }) => role && problem);
    case 'replica-faulty':
    case 'master-failing':
      return masters.some((one) => one.name === subject.name && one.problem && (one.role || isLeaderSeen));
    case 'node-not-ready':
      return members.some((one) => one.kind === 'agent' && one.name === subject.name && one.state !== 'running');
    case 'master-unreachable':
      return true;
    case 'master-degraded':
    case 'store-full':
    case 'store-nearly-full':
    case 'keys-not-exported':
      return masters.some(({ name, role }) => name === subject.name && role !== undefined);
    case 'state-backup-failed':
    case 'state-backup-overdue':
    case 'state-backup-suspect':
      return isLeaderSeen;
    case 'volume-repository-failed':
    case 'volume-backup-failed':
    case 'volume-backup-stale':
    case 'volume-backup-held':
      return volumeBackups !== undefined;
    case 'check-failed':
      // If no master responds, the table says why nothing was checked.
      return isAllDown;
    default:
      return false;
  }
}

/** Replaces control characters, because parts of the text come from nodes and users. */
const plain = (text: string) => text.replace(/\p{Cc}+/gu, ' ');

/** `unchecked` is always for standard error, since it describes no fault. */
export function statusLines(all: readonly Problem[], status: ClusterStatus): { problems: string; unchecked: string } {
  const [problems, unchecked] = [[] as string[], [] as string[]];
  const isAllDown = all.includes(nothingChecked);
  const further = all.filter((one) => !isShown(one, status, isAllDown));
  for (const { kind, severity, message, detail, remedy } of boundedList(further)) {
    const text = `${severity}: ${plain(detail ? `${message}: ${detail}` : message)}\n`;
    if (kind === 'check-failed') unchecked.push(text);
    else problems.push(`${text}  ${plain(remedy)}\n`);
  }
  return { problems: problems.join(''), unchecked: unchecked.join('') };
}
