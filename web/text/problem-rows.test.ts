import { expect, test } from 'vitest';
import { problemOf } from '../../src/health/problem.ts';
import type { Kind } from '../api/kinds.ts';
import { problemRows } from './problem-rows.ts';

test("a node's problems and warning events share one row, and a master's problem links to no object", () => {
  const node = { kind: 'Node', name: 'n1' };
  const problems = [
    problemOf('node-not-ready', node, 'not ready', 'start it'),
    problemOf('master-unreachable', { kind: 'Master', name: 'n1' }, 'silent', 'start it'),
    problemOf('host-problem', node, 'no DNS', 'add a server'),
  ];
  const event = { kind: 'nodes', namespace: '', name: 'n1', text: 'rebooted', details: [] };
  const rows = problemRows(problems, [event], [{ id: 'nodes', kind: 'Node' } as Kind]);
  expect(rows.map(({ place, severity, text, details }) => [place?.kind, severity, text, ...details])).toEqual([
    ['nodes', 'critical', 'not ready', 'start it', 'no DNS', 'add a server', 'rebooted'],
    [undefined, 'warning', 'silent', 'start it'],
  ]);
});
