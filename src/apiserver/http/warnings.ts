/**
 * Collects the `Warning` headers of one response, deduplicated and in order. As in kube-apiserver, if their total
 * length exceeds the limit, each warning is truncated, and further warnings are dropped once the limit is reached
 * again.
 */

/** The total length above which each warning is truncated. */
const maxCharacters = 4096;
const maxCharactersOfCut = 256;

export class Warnings {
  readonly #seen = new Set<string>();
  #texts: string[] = [];
  #characters = 0;
  #cuts = false;

  add(text: string): void {
    const isFull = this.#cuts && this.#characters >= maxCharacters;
    if (text === '' || isFull || this.#seen.has(text)) return;
    this.#seen.add(text);
    this.#texts.push(this.#cuts ? cut(text) : text);
    this.#characters += length(this.#texts.at(-1)!);
    if (this.#cuts || this.#characters <= maxCharacters) return;
    this.#cuts = true;
    this.#texts = this.#texts.map(cut);
    this.#characters = this.#texts.reduce((sum, one) => sum + length(one), 0);
  }

  headers(): string[] {
    return this.#texts.map((text) => `299 - ${quoted(text)}`);
  }
}

function length(text: string): number {
  return [...text].length;
}

function cut(text: string): string {
  return [...text].slice(0, maxCharactersOfCut).join('');
}

/**
 * Returns an RFC 9110 quoted string, with one character per UTF-8 byte as Node.js expects in headers. Control
 * characters become spaces.
 */
function quoted(text: string): string {
  const escaped = text.replace(/\p{Cc}/gu, ' ').replace(/["\\]/g, '\\$&');
  return `"${Buffer.from(escaped).toString('latin1')}"`;
}
