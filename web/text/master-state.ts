import type { Master } from '../api/cluster.ts';

/** After the name of a master. */
export function masterState({ answers, leads, role, problem }: Master): string {
  if (!answers) return 'unreachable';
  return (
    problem ?? (leads ? 'leader' : role === 'learner' ? 'learner' : role === 'candidate' ? 'candidate' : 'follower')
  );
}
