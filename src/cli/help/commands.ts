/** `trimast completion` and `trimast help`. */
import { Argument, type Command } from 'commander';
import { fullName } from '../options/command-tree.ts';
import { showAllCommands } from './overview.ts';

export function addHelpCommands(program: Command): void {
  program
    .command('completion')
    .description('print a shell completion script, as in: source <(trimast completion bash)')
    .addArgument(new Argument('<shell>', 'the shell').choices(['bash', 'zsh', 'fish']))
    .action(async (shell: 'bash' | 'zsh' | 'fish') => {
      process.stdout.write((await import('../completion/index.ts')).completionScript(program, shell));
    });
  // Replaces Commander's own help command, which looks only at the first word of a nested command.
  program
    .command('help [command...]')
    .description('show the help of a command')
    .option('-a, --all', 'list all commands, not only the common ones')
    .action((words: string[], options: { all?: boolean }) => {
      if (options.all) showAllCommands(program);
      words.reduce(subcommand, program).help();
    });
}

function subcommand(parent: Command, name: string): Command {
  return (
    parent.commands.find((command) => [command.name(), ...command.aliases()].includes(name)) ??
    parent.error(`error: unknown command '${fullName(parent)} ${name}'`)
  );
}
