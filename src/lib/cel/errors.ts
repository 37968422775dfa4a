/** The compile-time and run-time errors of CEL expressions. */

export interface CelIssue {
  /** Index in the source. */
  readonly offset: number;
  readonly message: string;
}

/**
 * The expression does not compile. The message shows the first 20 issues with their positions, in the format of cel-go.
 */
export class CelCompileError extends Error {
  override readonly name = 'CelCompileError';
  readonly issues: readonly CelIssue[];

  constructor(source: string, issues: readonly CelIssue[]) {
    super(describeIssues(source, issues));
    this.issues = issues;
  }
}

/** The evaluation failed, for example on a missing key, a division by zero or a missing overload. */
export class CelEvaluationError extends Error {
  override readonly name: string = 'CelEvaluationError';
}

/** The evaluation exceeded its cost budget. Unlike other errors, `||` and `&&` cannot absorb it. */
export class CelBudgetError extends CelEvaluationError {
  override readonly name = 'CelBudgetError';

  constructor() {
    super('operation cancelled: actual cost limit exceeded');
  }
}

const maxIssues = 20;

function describeIssues(source: string, issues: readonly CelIssue[]): string {
  return [...issues]
    .sort((a, b) => a.offset - b.offset)
    .slice(0, maxIssues)
    .map((issue) => describeIssue(source, issue))
    .join('\n');
}

function describeIssue(source: string, { offset, message }: CelIssue): string {
  const before = source.slice(0, offset);
  const line = before.split('\n').length;
  const lineStart = before.lastIndexOf('\n') + 1;
  const lineEnd = source.indexOf('\n', offset);
  const text = source.slice(lineStart, lineEnd < 0 ? source.length : lineEnd).replaceAll('\t', ' ');
  const column = [...source.slice(lineStart, offset)].length;
  return `ERROR: <input>:${line}:${column + 1}: ${message}\n | ${text}\n | ${'.'.repeat(column)}^`;
}
