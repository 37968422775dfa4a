/** The columns of `kubectl get pods`. */
import type { Pod } from '../../generated/types/core-v1.ts';
import { ageColumn, column, nameColumn } from '../../table/column.ts';
import { none } from '../../table/format.ts';
import { type PrintedStatus, printedStatus } from './printed-status.ts';

const wide = { priority: 1 };

/** Caches the result of the latest `printedStatus` call, because three cells of a row use it. */
let last: { readonly pod: Pod; readonly printed: PrintedStatus } | undefined;

function printedOf(pod: Pod): PrintedStatus {
  if (last?.pod !== pod) last = { pod, printed: printedStatus(pod) };
  return last.printed;
}

export const podColumns = [
  nameColumn,
  column<Pod>('Ready', 'Ready containers out of the total.', (pod) => printedOf(pod).ready),
  column<Pod>('Status', 'The phase, or the most important reason.', (pod) => printedOf(pod).status),
  column<Pod>(
    'Restarts',
    'The number of container restarts, and the time since the last restart.',
    (pod) => printedOf(pod).restarts,
  ),
  ageColumn,
  column<Pod>(
    'IP',
    'The primary IP address of the pod.',
    ({ status }) => status?.podIPs?.[0]?.ip || status?.podIP || none,
    wide,
  ),
  column<Pod>('Node', 'The node that the pod is assigned to.', ({ spec }) => spec?.nodeName || none, wide),
  column<Pod>(
    'Nominated Node',
    'The node on which pods are being preempted for this pod.',
    ({ status }) => status?.nominatedNodeName || none,
    wide,
  ),
  column<Pod>('Readiness Gates', 'Passed readiness gates out of the total.', readinessGates, wide),
];

function readinessGates({ spec, status }: Pod): string {
  const gates = spec?.readinessGates ?? [];
  if (gates.length === 0) return none;
  const open = gates.filter((gate) =>
    status?.conditions?.some(({ type, status }) => type === gate.conditionType && status === 'True'),
  );
  return `${open.length}/${gates.length}`;
}
