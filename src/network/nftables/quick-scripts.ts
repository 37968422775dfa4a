/**
 * Decides which scripts may run through the in-process library, which can crash the agent on a rule that it cannot
 * handle. Element changes count as safe, and so does a line that differs only in its numbers from one that the `nft`
 * program has applied. No I/O.
 */

/** Longer scripts would block the event loop for too long. */
const maxLength = 16 * 1024;
const maxForms = 10_000;
const elementsPattern = /^(?:add|delete) element |^$/;

export class QuickScripts {
  readonly #forms = new Set<string>();

  isQuick(script: string): boolean {
    if (script.length > maxLength) return false;
    return script.split('\n').every((line) => elementsPattern.test(line) || this.#forms.has(formOf(line)));
  }

  /** Records a script that the `nft` program applied successfully. */
  taken(script: string): void {
    for (const line of script.split('\n'))
      if (this.#forms.size < maxForms && !elementsPattern.test(line)) this.#forms.add(formOf(line));
  }
}

function formOf(line: string): string {
  return line.replace(/\d+/g, '#');
}
