/**
 * - `blocker`: the migration does not start.
 * - `left`: the objects stay behind, and the migration is incomplete.
 * - `warning`: something behaves differently in the target.
 */
export type Level = 'blocker' | 'left' | 'warning';

export interface Finding {
  readonly level: Level;
  readonly text: string;
  /** Mostly IDs of objects. */
  readonly subjects: string[];
}

/** Collects findings, so that each text is reported once with all that it applies to. */
export class Findings {
  readonly #byText = new Map<string, Finding>();

  add(level: Level, text: string, subject?: string): void {
    const finding = this.#byText.get(text) ?? { level, text, subjects: [] };
    this.#byText.set(text, finding);
    if (subject !== undefined && finding.subjects.at(-1) !== subject) finding.subjects.push(subject);
  }

  all(): Finding[] {
    return [...this.#byText.values()];
  }
}
