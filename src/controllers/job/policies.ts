/** Evaluates pod failure policies and success policies. The first matching rule applies. Pure. */
import type { JobSpec, PodFailurePolicyRule } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { type IndexSet, readIndexes, toIndexSet } from './indexes.ts';

export interface Failure {
  readonly action: 'Count' | 'Ignore' | 'FailIndex' | 'FailJob';
  readonly message: string;
}

/** Returns the failure policy's action for the pod. It is Count if there is no policy or no rule matches. */
export function failureOf(pod: Pod, { podFailurePolicy }: JobSpec): Failure {
  for (const [index, rule] of (podFailurePolicy?.rules ?? []).entries()) {
    const what = matchExitCode(pod, rule) ?? matchCondition(pod, rule);
    const action = rule.action as Failure['action'];
    if (what) return { action, message: `${what} matching ${action} rule at index ${index}` };
  }
  return { action: 'Count', message: '' };
}

function matchExitCode({ metadata, status }: Pod, { onExitCodes: rule }: PodFailurePolicyRule): string | undefined {
  if (!rule) return undefined;
  for (const { name, state } of [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]) {
    const code = state?.terminated?.exitCode ?? 0;
    if (code === 0 || (rule.containerName && rule.containerName !== name)) continue;
    if (rule.values.includes(code) === (rule.operator === 'In'))
      return `Container ${name} for pod ${metadata?.namespace}/${metadata?.name} failed with exit code ${code}`;
  }
  return undefined;
}

function matchCondition({ metadata, status }: Pod, { onPodConditions = [] }: PodFailurePolicyRule): string | undefined {
  const found = onPodConditions.find((pattern) =>
    status?.conditions?.some((one) => one.type === pattern.type && one.status === (pattern.status ?? 'True')),
  );
  return found && `Pod ${metadata?.namespace}/${metadata?.name} has condition ${found.type}`;
}

/** Returns the condition message if the succeeded indexes satisfy the success policy, otherwise undefined. */
export function matchSuccessPolicy(
  { successPolicy }: JobSpec,
  indexes: IndexSet | ReadonlySet<number>,
): string | undefined {
  const succeeded = toIndexSet(indexes);
  const index = (successPolicy?.rules ?? []).findIndex(({ succeededIndexes, succeededCount }) => {
    if (succeededIndexes === undefined) return succeeded.size >= (succeededCount ?? Number.POSITIVE_INFINITY);
    const counting = readIndexes(succeededIndexes);
    return counting.size - counting.without(succeeded).size >= (succeededCount ?? counting.size);
  });
  return index < 0 ? undefined : `Matched rules at index ${index}`;
}
