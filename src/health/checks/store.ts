/** Finds stores that are full or nearly full. Each master judges its own, because the limit depends on its memory. */
import { spaceRemedy } from '../../server/space/describe-space.ts';
import { type Check, checkFailed, type ObservedMaster } from '../check.ts';
import { type Problem, problemOf } from '../problem.ts';
import { masterSubject } from './masters.ts';

export const storeCheck: Check = {
  name: 'the store',
  readers: [{ type: 'path', path: '/debug/status' }],
  run: async (sources) => storeProblems(await sources.masters()),
};

export function storeProblems(masters: readonly ObservedMaster[]): Problem[] {
  const problems = masters.flatMap(({ name, status }) => {
    if (status?.spaceWarning === undefined) return [];
    const kind = status.isStoreFull ? 'store-full' : 'store-nearly-full';
    return problemOf(kind, masterSubject(name), `master ${name}: ${status.spaceWarning}`, spaceRemedy);
  });
  // A master that is still starting has no store to report on, and reports a problem instead.
  const outdated = masters.filter(({ status }) => status && !status.problem && status.isStoreFull === undefined);
  if (outdated.length === 0) return problems;
  const reason = `the version on ${outdated.map(({ name }) => name).join(', ')} does not report how full it is`;
  return [...problems, checkFailed(storeCheck.name, reason, 'Run "trimast upgrade"')];
}
