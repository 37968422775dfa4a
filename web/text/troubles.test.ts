import { expect, test } from 'vitest';
import type { Kind } from '../api/kinds.ts';
import type { Cell, Row } from '../api/table.ts';
import { type Found, troublesOf } from './troubles.ts';

const nowMs = Date.UTC(2026, 0, 30);
const table = (names: readonly string[], ...rows: readonly (readonly Cell[])[]) => ({
  columns: names.map((name) => ({ name, type: 'string', description: '', priority: 0 })),
  rows: rows.map((cells): Row => ({ key: '', namespace: 'shop', name: String(cells[0]), cells, text: '' })),
});
const kinds = [
  { id: 'pods', kind: 'Pod', namespaced: true },
  { id: 'nodes', kind: 'Node', namespaced: false },
  { id: 'deployments.apps', kind: 'Deployment', namespaced: true },
  { id: 'replicasets.apps', kind: 'ReplicaSet', namespaced: true },
] as unknown as Kind[];
const event = (object: string, message: string, agoMs = 0): Cell[] => [{ sinceMs: nowMs - agoMs }, object, message];
const warnings = (...events: Cell[][]) => table(['Last Seen', 'Object', 'Message'], ...events);
const web = { kind: 'deployments.apps', name: 'web' };
const crashing = { namespace: 'shop', name: 'web-5d8f7c9b6-x2k4p', text: 'CrashLoopBackOff', workload: web, count: 2 };
const linesOf = (found: Partial<Found>) =>
  troublesOf({ glance: {}, workloads: {}, warnings: warnings(), kinds, nowMs, ...found }).map(
    ({ kind, name, text, details }) => [`${kind}/${name}`, text, ...details].join(' | '),
  );

test('pods, ReplicaSets and their warnings are grouped into one row per workload', () => {
  const found = linesOf({
    glance: { pods: [crashing, { namespace: 'shop', name: 'web-debug', text: 'Pending' }] },
    workloads: {
      'deployments.apps': table(['Name', 'Ready'], ['web', '1/3'], ['db', '2/2'], ['web-api', '0/1']),
      'daemonsets.apps': table(['Name', 'Desired', 'Ready'], ['agent', 3, 2], ['fine', 3, 3]),
    },
    warnings: warnings(
      event('pod/web-5d8f7c9b6-bbbbb', 'Back-off'),
      event('pod/web-5d8f7c9b6-x2k4p', 'older', 5_000),
      event('replicaset/web-api-7c9b6d8f5', 'exceeded quota'),
      event('pod/web-2', 'no such image'),
      event('node/n2', 'was rebooted', 60 * 60_000),
    ),
  });
  expect(found).toEqual([
    'deployments.apps/web | 1 of 3 pods ready | 2 pods: CrashLoopBackOff | Back-off',
    'deployments.apps/web-api | 0 of 1 pod ready | exceeded quota',
    'daemonsets.apps/agent | 2 of 3 pods ready',
    'pods/web-debug | Pending',
    'pods/web-2 | no such image',
  ]);
});

test('a user who may not open the workload gets a link to one of its pods', () => {
  expect(linesOf({ glance: { pods: [crashing] }, kinds: kinds.slice(0, 1) })).toEqual([
    'pods/web-5d8f7c9b6-x2k4p | CrashLoopBackOff (and 1 more pod)',
  ]);
});
