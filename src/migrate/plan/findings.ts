/**
 * - `blocker`: the migration does not start.
 * - `left`: the objects stay behind, and the migration is incomplete.
 * - `warning`: something behaves differently in the target.
 */
export type Level = 'blocker' | 'left' | 'warning';

export interface Finding {
  readonly level: Level;
  readonly text: string;
  /** The things that the finding is about, usually object IDs. */
  readonly subjects: string[];
}

/** Collects findings, so that each text is reported once with all its subjects. */
export class Findings {
  readonly #byText = new Map<string, Finding>();
  readonly #known = new Set<string>();

  add(level: Level, text: string, subject?: string): void {
    const finding = this.#byText.get(text) ?? { level, text, subjects: [] };
    this.#byText.set(text, finding);
    const key = `${text}\n${subject}`;
    if (subject !== undefined && !this.#known.has(key)) finding.subjects.push(subject);
    this.#known.add(key);
  }

  all(): Finding[] {
    return [...this.#byText.values()];
  }
}
