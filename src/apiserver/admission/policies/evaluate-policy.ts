/** Evaluates one validating policy for one request, binding and parameter. */
import { CelBudgetError } from '../../../lib/cel/index.ts';
import { ConditionError } from '../matching/conditions.ts';
import { type ExpressionInput, withVariables } from '../matching/expressions.ts';
import type { CompiledPolicy } from './compile-policy.ts';
import { Evaluator, type Result } from './evaluator.ts';

/** The maximum size of a messageExpression's result. */
const maxMessageBytes = 5 * 1024;

export interface Denial {
  /** The index of the failed validation; 0 if the failure belongs to no validation. */
  readonly index: number;
  readonly message: string;
  /** A StatusReason. Undefined means Invalid. */
  readonly reason: string | undefined;
}

export interface Verdict {
  readonly denials: readonly Denial[];
  /** Errors in audit annotation expressions. They reject the request regardless of the binding's actions. */
  readonly failures: readonly string[];
  readonly auditAnnotations: readonly { readonly key: string; readonly value: string }[];
}

const nothing: Verdict = { denials: [], failures: [], auditAnnotations: [] };

/**
 * Evaluates the policy. Errors in conditions, validations and audit annotations are not thrown: they appear in the
 * verdict unless the failure policy is Ignore. A failed messageExpression falls back to the rule's fixed or default
 * message.
 */
export async function evaluatePolicy(policy: CompiledPolicy, input: ExpressionInput): Promise<Verdict> {
  const fail = (message: string): Verdict =>
    policy.failurePolicy === 'Ignore' ? nothing : { ...nothing, denials: [{ index: 0, message, reason: undefined }] };
  try {
    if (policy.conditions && !(await policy.conditions.match(input))) return nothing;
    return await withVariables(input, (variables) => decide(policy, variables));
  } catch (error) {
    if (error instanceof ConditionError || error instanceof CelBudgetError) return fail(error.message);
    throw error;
  }
}

function decide(policy: CompiledPolicy, outer: Readonly<Record<string, unknown>>): Verdict {
  const evaluator = new Evaluator(policy.variables, outer);
  const ignores = policy.failurePolicy === 'Ignore';
  const denials: Denial[] = [];
  policy.validations.forEach(({ rule, compiled, message }, index) => {
    const result = evaluator.try(compiled);
    if ('error' in result) {
      if (!ignores) denials.push({ index, message: result.error, reason: undefined });
    } else if (result.value !== true) {
      const said = message && messageOf(evaluator.try(message));
      const text = said || rule.message?.trim() || `failed expression: ${rule.expression.trim()}`;
      denials.push({ index, message: text, reason: rule.reason });
    }
  });
  const failures: string[] = [];
  const auditAnnotations: { key: string; value: string }[] = [];
  for (const { rule, compiled } of policy.auditAnnotations) {
    const result = evaluator.try(compiled);
    if ('error' in result) {
      if (!ignores) failures.push(result.error);
    } else if (typeof result.value === 'string' && result.value.trim() !== '') {
      auditAnnotations.push({ key: rule.key, value: result.value.trim() });
    }
  }
  return { denials, failures, auditAnnotations };
}

/** Returns undefined if the result is not a usable message. */
function messageOf(result: Result): string | undefined {
  if ('error' in result || typeof result.value !== 'string') return undefined;
  const message = result.value.trim();
  return Buffer.byteLength(message) > maxMessageBytes || message.includes('\n') ? undefined : message;
}
