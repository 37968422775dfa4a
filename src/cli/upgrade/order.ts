/** Decides the order in which masters restart, and whether a restart is safe. Pure. */
import type { MasterStatus } from '../reach/master-questions.ts';

/** Puts followers first, so that leadership changes only once. */
export function leaderLast<T extends { readonly name: string }>(
  masters: readonly T[],
  leader: string | undefined,
): T[] {
  return masters.toSorted((a, b) => Number(a.name === leader) - Number(b.name === leader));
}

/** A master that was told to restart, and its previous start time. */
export interface Restarted {
  readonly name: string;
  readonly beganMs: number | undefined;
}

/** Returns why no master may be stopped now, or undefined if all masters are healthy. */
export function reasonToWait(
  masters: readonly { readonly name: string }[],
  answers: ReadonlyMap<string, MasterStatus>,
  restarted?: Restarted,
): string | undefined {
  const silent = masters.filter(({ name }) => !answers.has(name)).map(({ name }) => name);
  if (silent.length > 0) return `${silent.join(', ')} does not answer`;
  // After a restart request, the old process still responds for a moment.
  if (restarted?.beganMs !== undefined && answers.get(restarted.name)?.beganMs === restarted.beganMs)
    return `${restarted.name} has not restarted yet`;
  for (const { name, role, problem, leaderId, problems = {} } of answers.values()) {
    if (problem) return `${name}: ${problem}`;
    if (role === 'learner') return `${name} has not caught up yet`;
    if (role !== 'leader' && !leaderId) return `${name} knows no leader`;
    const [first] = Object.values(problems);
    if (first) return first;
  }
  return undefined;
}
