import { expect, test } from 'vitest';
import { checkFailed, nothingChecked } from '../../health/check.ts';
import { type ProblemKind, problemOf } from '../../health/problem.ts';
import type { MemberStatus } from '../commands/status.ts';
import { statusLines } from './status-lines.ts';

const member = (name: string, kind: 'master' | 'agent', more: Partial<MemberStatus> = {}): MemberStatus => {
  return { name, kind, state: 'running', address: '127.0.0.1', ports: {}, ...more };
};
const problem = (kind: ProblemKind, name: string, detail?: string) =>
  problemOf(kind, { kind: '', name }, `${kind} of ${name}`, 'Mend it', detail);
const unchecked = checkFailed('nodes', 'refused', 'Retry');

test('status adds only the problems that its table does not show, as plain text', () => {
  const members = [
    member('m1', 'master', { role: 'leader', warnings: ['store nearly full'] }),
    member('m2', 'master', { state: 'down' }),
    member('w1', 'agent', { state: 'down' }),
    member('w2', 'agent'),
  ];
  const problems = [
    problem('store-nearly-full', 'm1'),
    problem('master-unreachable', 'm2'),
    problem('node-not-ready', 'w1'),
    problem('node-not-ready', 'w2'),
    problem('chart-failed', 'web', 'first\n\u001b[2Jsecond'),
    unchecked,
  ];
  expect(statusLines(problems, { kubeconfig: '', members })).toEqual({
    problems: 'critical: node-not-ready of w2\n  Mend it\nwarning: chart-failed of web: first [2Jsecond\n  Mend it\n',
    unchecked: 'warning: nodes could not be checked: refused\n',
  });
});

test('status reports the lack of a leader until a master explains it, and adds nothing for a stopped cluster', () => {
  const linesWith = (more: Partial<MemberStatus>, failed = unchecked) =>
    statusLines([problem('no-leader', 'cluster'), failed], {
      kubeconfig: '',
      members: [member('m1', 'master', more)],
    });
  expect(linesWith({ role: 'candidate' }).problems).toContain('no-leader');
  expect(linesWith({ role: 'candidate', problem: 'nobody leads' }).problems).toBe('');
  expect(linesWith({ state: 'down' }, nothingChecked)).toEqual({ problems: '', unchecked: '' });
});
