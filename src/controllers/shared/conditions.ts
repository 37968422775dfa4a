import { timestamp } from './time.ts';

interface AnyCondition {
  readonly type?: string | undefined;
  readonly status?: string | undefined;
  readonly lastTransitionTime?: string | undefined;
}

/**
 * Replaces the condition of the same type in place, or appends `next`. The transition time changes only when the status
 * does.
 */
export function withCondition<C extends AnyCondition>(
  conditions: readonly C[] | undefined,
  next: NoInfer<Omit<C, 'lastTransitionTime'>> & AnyCondition,
  nowMs: number,
): C[] {
  // A new CustomResourceDefinition has `conditions: null`.
  const all = conditions ?? [];
  const before = all.find(({ type }) => type === next.type);
  const lastTransitionTime = (before?.status === next.status && before?.lastTransitionTime) || timestamp(nowMs);
  const condition = { ...next, lastTransitionTime } as C;
  return before ? all.map((one) => (one === before ? condition : one)) : [...all, condition];
}
