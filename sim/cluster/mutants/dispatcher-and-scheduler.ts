import type { Mutant } from './mutant.ts';

export const schedulerMutants: readonly Mutant[] = [
  {
    name: 'placement-not-assumed',
    file: 'scheduler/core.ts',
    from: 'this.cluster.assume(pod, node.name)',
    to: 'undefined',
  },
  {
    name: 'deleted-pod-keeps-its-room',
    file: 'scheduler/core.ts',
    from: 'this.cluster.removePod(key)',
    to: 'undefined',
  },
  {
    name: 'failed-binding-not-retried',
    file: 'scheduler/scheduler.ts',
    from: "isReason(error, 'NotFound')",
    to: 'true',
  },
];

export const dispatcherMutants: readonly Mutant[] = [
  {
    name: 'peers-not-asked-for-heartbeats',
    file: 'dispatcher/liveness.ts',
    from: 'parts.options.peers?.() ?? []',
    to: '[]',
  },
  {
    name: 'resumed-session-misses-changes',
    file: 'dispatcher/session.ts',
    from: 'resumed ?? source.itemsOf(nodeName)',
    to: 'resumed ? [] : source.itemsOf(nodeName)',
  },
  {
    name: 'failed-status-acknowledged',
    file: 'dispatcher/retry.ts',
    from: 'definite.has(error.reason)',
    to: 'definite.has(error.reason) || error.code >= 500',
  },
];
