import type { Command, Option } from 'commander';
import { allCommands } from './command-tree.ts';

/** Commands that offer only JSON accept these names for their default output, because released scripts pass them. */
const textFormats = ['wide', 'table', 'text'];

/**
 * Makes an unknown `-o` format an error. It applies to options whose description lists the formats, as in `.option('-o,
 * --output <format>', 'json or yaml')`. Other options must set their own choices.
 */
export function restrictOutputFormats(program: Command): void {
  for (const command of allCommands(program)) {
    for (const option of command.options) {
      if (!option.flags.endsWith('--output <format>') || option.argChoices) continue;
      if (!/^\w+((, | or )\w+)*$/.test(option.description)) continue;
      const formats = option.description.split(/, | or /);
      option.choices(formats);
      option.description = 'output format';
      if (formats.join() === 'json') acceptTextFormats(command, option);
    }
  }
}

/** Treats a name of the default format as if `-o` were not given. */
function acceptTextFormats(command: Command, option: Option): void {
  const checkChoice = option.parseArg!;
  option.argParser((value, previous) => (textFormats.includes(value) ? value : checkChoice(value, previous)));
  // Commander's own listener was added first, so this one runs after the value has been stored.
  command.on('option:output', (value: string) => {
    if (textFormats.includes(value)) command.setOptionValue('output', undefined);
  });
}
