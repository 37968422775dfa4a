/** A violated invariant. `rule` is the invariant's short name. */
export class Violation extends Error {
  override readonly name = 'Violation';
  readonly rule: string;

  constructor(rule: string, detail: string) {
    super(`${rule}: ${detail}`);
    this.rule = rule;
  }
}

/**
 * Receives the checkers' violations. It keeps the first one even if production code catches the exception that
 * `violation` throws.
 */
export interface Judge {
  violation(rule: string, detail: string): never;
}
