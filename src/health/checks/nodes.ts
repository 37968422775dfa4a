/** Finds nodes that are not Ready, and the problems of their hosts that the agents could not repair. */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { Check, Selection } from '../check.ts';
import { type Problem, problemOf } from '../problem.ts';

/** A node writes its own conditions, so the number of problems taken from them is limited. */
const maxHostProblems = 8;

const troubledNodes: Selection<Problem[]> = {
  resource: resources.nodes,
  select(node) {
    const problems = nodeProblems(node as Node);
    return problems.length > 0 ? problems : undefined;
  },
};

export const nodeCheck: Check = {
  name: 'nodes',
  readers: [{ type: 'list', resource: resources.nodes }],
  run: async (sources) => (await sources.objects(troubledNodes)).flat(),
};

export function nodeProblems({ metadata, status }: Node): Problem[] {
  const subject = { kind: 'Node', name: metadata!.name! };
  const { name } = subject;
  const [ready, host] = ['Ready', 'HostProblem'].map((wanted) =>
    status?.conditions?.find(({ type }) => type === wanted),
  );
  const problems: Problem[] = [];
  if (ready?.status !== 'True') {
    const reason = ready ? ready.message || ready.reason || 'it gives no reason' : 'it has never reported';
    const remedy = `Check its host and its agent's log. If it is gone for good, run "trimast node remove ${name}"`;
    problems.push(problemOf('node-not-ready', subject, `node ${name} is not ready: ${reason}`, remedy));
  }
  if (host?.status !== 'True') return problems;
  // The message has one line per problem, and the reason is that of the first line.
  const lines = (host.message?.trim() || host.reason || 'its host has a problem').split(/\n+/, maxHostProblems);
  for (const [index, line] of lines.entries()) {
    const kind = index === 0 && host.reason === 'NetworkRulesStale' ? 'network-rules-stale' : 'host-problem';
    problems.push(problemOf(kind, subject, `node ${name}: ${line}`, `The log of the agent on ${name} has details`));
  }
  return problems;
}
