/**
 * Extracts the commands from a page of the manual, so that a test can run them as printed and list those that it has
 * not run.
 */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

const docs = resolve(import.meta.dirname, '../../../docs');
const fence = /^( *)```(\w*)\n([\s\S]*?)^\1```$/gm;
/** Code blocks in these languages contain no commands and are skipped. */
const otherLanguages = ['json', 'yaml', 'text'];
const programs = /^(\.\/)?(trimast|kubectl|systemctl|apt|npm|tar) [a-z-]/;

interface Block {
  readonly heading: string;
  readonly text: string;
}

export class Guide {
  readonly page: string;
  /** The inline code spans of the prose that look like commands, according to `programs`. */
  readonly mentions: readonly string[];
  readonly #blocks: Block[] = [];
  readonly #taken = new Set<Block>();

  /** `page` is relative to `docs/`. */
  constructor(page: string) {
    this.page = page;
    const markdown = readFileSync(join(docs, page), 'utf8');
    for (const { 2: language, 3: text, index } of markdown.matchAll(fence)) {
      if (otherLanguages.includes(language!)) continue;
      const headings = markdown
        .slice(0, index)
        .replace(fence, '')
        .match(/^#+ .*$/gm)!;
      this.#blocks.push({ heading: headings.at(-1)!.replace(/^#+ /, ''), text: text! });
    }
    const spans = [...markdown.replace(fence, '').matchAll(/`([^`]+)`/g)].map(([, span]) => span!);
    this.mentions = [...new Set(spans.filter((span) => programs.test(span)))];
  }

  /**
   * Returns the code block number `index` under a heading, as a shell script with the placeholders replaced. Throws if
   * a placeholder does not occur in the block.
   */
  script(heading: string, index = 0, placeholders: Readonly<Record<string, string>> = {}): string {
    const block = this.#blocks.filter((one) => one.heading === heading)[index];
    if (!block) throw new Error(`${this.page} has no code block ${index} under "${heading}"`);
    this.#taken.add(block);
    return Object.entries(placeholders).reduce((text, [placeholder, value]) => {
      if (!text.includes(placeholder)) throw new Error(`${this.page}, "${heading}": no ${placeholder} in\n${text}`);
      return text.replaceAll(placeholder, value);
    }, block.text);
  }

  /**
   * Returns the commands in the blocks that `script` has returned (`taken`), and those in all other blocks (`left`).
   */
  commands(): { readonly taken: string[]; readonly left: string[] } {
    const { taken = [], left = [] } = Object.groupBy(this.#blocks, (block) =>
      this.#taken.has(block) ? 'taken' : 'left',
    );
    return { taken: taken.flatMap(commandsIn), left: left.flatMap(commandsIn) };
  }
}

function commandsIn({ text }: Block): string[] {
  const lines = text.replaceAll(/\\\n/g, ' ').split('\n');
  return lines.map((line) => line.replace(/\s#.*/, '').replaceAll(/\s+/g, ' ').trim()).filter(Boolean);
}
