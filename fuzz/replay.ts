/**
 * Replays recorded requests and returns the problems found: invariant violations, unexpected status codes and errors
 * that the server logged.
 */
import { judge, mustNotChange } from './judge.ts';
import type { CorpusEntry, Target } from './types.ts';

export async function replay(target: Target, requests: CorpusEntry['requests']): Promise<string[]> {
  const problems: string[] = [];
  for (const [index, request] of requests.entries()) {
    const before = target.stateMark?.();
    const answer = await target.send(request);
    const problem = judge(request, answer);
    if (problem) problems.push(`${index}: ${problem}`);
    if (request.status !== undefined && request.status !== answer.status) {
      problems.push(`${index}: ${answer.status} instead of ${request.status}: ${answer.body.toString().slice(0, 300)}`);
    }
    if (mustNotChange(request, answer) && before !== target.stateMark?.()) {
      problems.push(`${index}: ${answer.status}, but the state changed`);
    }
    for (const logged of target.loggedErrors()) problems.push(`${index}: logged: ${logged}`);
    if (answer.status >= 200 && answer.status < 300) await target.settle?.();
  }
  return problems;
}
