import type { Master } from '../api/cluster.ts';

/** Returns the state to show after a master's name. */
export function masterState({ answers, leads, role, problem }: Master): string {
  if (!answers) return 'unreachable';
  return (
    problem ?? (leads ? 'leader' : role === 'learner' ? 'learner' : role === 'candidate' ? 'candidate' : 'follower')
  );
}
