/** A violated invariant. `rule` is the invariant's short name. */
export class Violation extends Error {
  override readonly name = 'Violation';
  readonly rule: string;

  constructor(rule: string, detail: string) {
    super(`${rule}: ${detail}`);
    this.rule = rule;
  }
}

/** Receives the checkers' reports. It keeps the first report even if production code catches the exception. */
export interface Judge {
  violation(rule: string, detail: string): never;
}
