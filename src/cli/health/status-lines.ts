/** The problems that `trimast status` prints in addition to its table and the lines below it. Pure. */
import { boundedList, type Problem } from '../../health/problem.ts';
import type { ClusterStatus } from '../commands/status.ts';

/** Whether the table, a member's own lines or the section on volume backups show the problem. */
function isShown({ kind, subject }: Problem, { members, volumeBackups }: ClusterStatus): boolean {
  const masters = members.filter((member) => member.kind === 'master');
  switch (kind) {
    case 'no-leader':
      return masters.every(({ role }) => role === undefined) || masters.some(({ role, problem }) => role && problem);
    case 'replica-faulty':
      return masters.some(({ name, problem }) => name === subject.name && problem !== undefined);
    case 'node-not-ready':
      return members.some((one) => one.kind === 'agent' && one.name === subject.name && one.state !== 'running');
    case 'master-failing':
    case 'master-unreachable':
    case 'master-degraded':
    case 'store-full':
    case 'store-nearly-full':
    case 'state-backup-failed':
    case 'state-backup-overdue':
    case 'state-backup-suspect':
    case 'keys-not-exported':
      return true;
    case 'volume-repository-failed':
    case 'volume-backup-failed':
    case 'volume-backup-stale':
    case 'volume-backup-held':
      return volumeBackups !== undefined;
    case 'check-failed':
      // If no master responds, the table says why nothing was checked.
      return masters.every(({ role }) => role === undefined);
    default:
      return false;
  }
}

/** Replaces control characters, because parts of the text come from nodes and users. */
const plain = (text: string) => text.replace(/\p{Cc}+/gu, ' ');

/** `problems` is for standard output. `unchecked` is for standard error, since it describes no fault. */
export function statusLines(all: readonly Problem[], status: ClusterStatus): { problems: string; unchecked: string } {
  const [problems, unchecked] = [[] as string[], [] as string[]];
  for (const { kind, severity, message, detail, remedy } of boundedList(all.filter((one) => !isShown(one, status)))) {
    const text = `${severity}: ${plain(detail ? `${message}: ${detail}` : message)}\n`;
    if (kind === 'check-failed') unchecked.push(text);
    else problems.push(`${text}  ${plain(remedy)}\n`);
  }
  return { problems: problems.join(''), unchecked: unchecked.join('') };
}
