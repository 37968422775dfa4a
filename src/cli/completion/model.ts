/** Lists the words that can follow each command, independent of the shell. Pure. */
import { type Command, Help, type Option } from 'commander';
import { allCommands } from '../options/command-tree.ts';

export interface Candidate {
  readonly word: string;
  readonly description: string;
}

export interface CommandCompletion {
  /** The full command, such as `trimast backup create`. */
  readonly path: string;
  /** Subcommands, or the choices of the first argument. Without any, the shell completes file names. */
  readonly words: readonly Candidate[];
  readonly flags: readonly Candidate[];
  /** The flags that take the next word as their value. For a flag without choices, the shell completes file names. */
  readonly values: readonly { readonly flag: string; readonly choices: readonly string[] }[];
}

const help = new Help();

export function completionsOf(program: Command): CommandCompletion[] {
  return allCommands(program).flatMap((command) => {
    const options = help.visibleOptions(command);
    const subcommands = help.visibleCommands(command.name() === 'help' ? program : command);
    return pathsOf(command).map((path) => ({
      path,
      words: [
        ...subcommands.map((one) => ({ word: one.name(), description: one.description() })),
        ...(command.registeredArguments[0]?.argChoices ?? []).map((word) => ({ word, description: '' })),
      ],
      flags: options.flatMap((option) => flagsOf(option).map((word) => ({ word, description: option.description }))),
      values: options
        .filter(({ required }) => required)
        .flatMap((option) => flagsOf(option).map((flag) => ({ flag, choices: option.argChoices ?? [] }))),
    }));
  });
}

/** Returns each way to type the command. Aliases are not offered as candidates, but completion continues after them. */
function pathsOf(command: Command): string[] {
  const names = [command.name(), ...command.aliases()];
  return command.parent ? pathsOf(command.parent).flatMap((path) => names.map((name) => `${path} ${name}`)) : names;
}

function flagsOf({ short, long }: Option): string[] {
  return [short, long].filter((flag) => flag !== undefined);
}

/** Quotes text as one word for bash and zsh. */
export function quote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/**
 * Returns the branches of a `case "$command $word"` that set `wants_value` and `choices` for each flag that takes a
 * value.
 */
export function valueCases(commands: readonly CommandCompletion[]): string {
  const patterns = commands.flatMap(({ path, values }) =>
    values.map(({ flag, choices }) => ({ pattern: quote(`${path} ${flag}`), choices: choices.map(quote).join(' ') })),
  );
  return [...Map.groupBy(patterns, ({ choices }) => choices)]
    .map(
      ([choices, group]) =>
        `      ${group.map(({ pattern }) => pattern).join('|')}) wants_value=1 choices=(${choices}) ;;`,
    )
    .join('\n');
}
