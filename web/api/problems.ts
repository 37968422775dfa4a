/** Fetches the cluster's list of problems, which the master has limited to what the user may see. */
import type { Problem } from '../../src/health/problem.ts';
import { getJson } from './call.ts';

export interface ProblemList {
  readonly problems: readonly Problem[];
}

export function problemsPath(namespace: string): string {
  return `/ui/problems?${new URLSearchParams({ namespace })}`;
}

/** A failed request becomes a problem, so that the page never shows an outdated "No problems". */
export async function findProblems(namespace: string): Promise<ProblemList> {
  try {
    return await getJson<ProblemList>(problemsPath(namespace));
  } catch (error) {
    // A master of an earlier version responds with the dashboard's HTML page.
    const reason = error instanceof SyntaxError ? 'this master runs an earlier version' : (error as Error).message;
    const subject = { kind: 'Check', name: 'the cluster' };
    const message = `the cluster could not be checked: ${reason}`;
    const remedy = 'Run “trimast status” if this persists';
    return { problems: [{ kind: 'check-failed', severity: 'warning', subject, message, remedy }] };
  }
}
