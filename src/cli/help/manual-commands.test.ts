/** Parses the `trimast` commands in the manual's code blocks with the real definitions. It does not run them. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { createProgram } from '../program.ts';

const root = join(import.meta.dirname, '../../..');

function commandsIn(page: string): string[] {
  const blocks =
    readFileSync(join(root, page), 'utf8')
      .replaceAll('\\\n', ' ')
      .match(/^```.*?^```/gms) ?? [];
  return blocks.flatMap((block) => block.match(/(?<=(?:^|^[$#] |&& )(?:\.\/)?trimast ).*?(?= [#|&>]|$)/gm) ?? []);
}

function withoutActions(command: Command): Command {
  for (const child of command.commands) withoutActions(child);
  return command.action(() => undefined);
}

test("every trimast command in the manual's code blocks is accepted by the CLI's parser", () => {
  const lines = new Set(globSync(['*.md', 'docs/**/*.md'], { cwd: root }).flatMap(commandsIn));
  expect(lines.size).toBeGreaterThan(50);
  for (const line of lines) {
    const args = line.match(/(?:'[^']*'|\S)+/g) ?? [];
    expect(() => withoutActions(createProgram()).parse(args, { from: 'user' }), line).not.toThrow();
  }
});
