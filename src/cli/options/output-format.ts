import type { Command } from 'commander';
import { allCommands } from './command-tree.ts';

/**
 * Makes an unknown `-o` format an error. It applies to options whose description lists the formats, as in `.option('-o,
 * --output <format>', 'json or yaml')`. Other options must set their own choices.
 */
export function restrictOutputFormats(program: Command): void {
  for (const option of allCommands(program).flatMap((command) => command.options)) {
    if (!option.flags.endsWith('--output <format>') || option.argChoices) continue;
    if (!/^\w+((, | or )\w+)*$/.test(option.description)) continue;
    option.choices(option.description.split(/, | or /));
    option.description = 'output format';
  }
}
