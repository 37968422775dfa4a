/** Classifies a status as good, busy, bad or plain, which sets its color. The status is always shown as text too. */

export type Tone = 'good' | 'busy' | 'bad' | 'plain';

const good = /^(Running|Ready|Active|Bound|Available|Established|Approved.*|Healthy)$/;
const bad =
  /(Error|Failed|BackOff|Evicted|OOMKilled|NotReady|Unknown|Lost|Invalid|Unschedulable|DeadlineExceeded|Warning|ContainerCannotRun|Denied)/;
const busy =
  /^(Pending|ContainerCreating|PodInitializing|Terminating|Init:.*|Released|Suspended|Ready,SchedulingDisabled|Progressing)$/;
/** The columns that contain a status. */
const columns = new Set(['Status', 'Phase', 'Type', 'Ready', 'Condition', 'Established']);

export function toneOf(column: string, value: unknown): Tone {
  if (typeof value !== 'string' || !columns.has(column)) return 'plain';
  const parts = /^(\d+)\/(\d+)$/.exec(value);
  if (parts) return Number(parts[1]) < Number(parts[2]) ? 'busy' : 'plain';
  if (busy.test(value)) return 'busy';
  if (bad.test(value)) return 'bad';
  return good.test(value) ? 'good' : 'plain';
}
