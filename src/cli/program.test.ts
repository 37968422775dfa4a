import type { Command, CommanderError } from 'commander';
import { expect, test } from 'vitest';
import { createProgram } from './program.ts';

/** These commands pass all arguments on to another program, including `--help`. */
const handingOver = ['trimast kubectl', 'trimast sim'];

function everyCommand(command: Command): Command[] {
  return [command, ...command.commands.flatMap(everyCommand)];
}

function lineOf(command: Command): string {
  return command.parent ? `${lineOf(command.parent)} ${command.name()}` : command.name();
}

/** Parses a command line with stub actions, which only record that they were called. */
async function run(line: string): Promise<{ ends: string | undefined; said: string }> {
  const program = createProgram();
  let said = '';
  const note = (text: string) => {
    said += text;
  };
  for (const command of everyCommand(program))
    command.configureOutput({ writeOut: note, writeErr: note }).action(() => note('it runs'));
  const ends = await program.parseAsync(line.split(' ').slice(1), { from: 'user' }).then(
    () => undefined,
    (error: CommanderError) => error.code,
  );
  return { ends, said };
}

const lines = everyCommand(createProgram()).map(lineOf);

test.each(lines.filter((line) => !handingOver.includes(line)))('%s --help prints its usage', async (line) => {
  const { ends, said } = await run(`${line} --help`);
  expect(ends).toBe('commander.helpDisplayed');
  expect(said).toContain(`Usage: ${line} `);
});

test.each(handingOver)('%s passes --help on to the program that it runs', async (line) => {
  expect(await run(`${line} --help`)).toEqual({ ends: undefined, said: 'it runs' });
});

test('rejects an unknown option of top-level and nested commands, and an invalid option value', async () => {
  for (const line of ['trimast up', 'trimast token list', 'trimast certs authority follow'])
    expect(await run(`${line} --wrong`)).toMatchObject({ ends: 'commander.unknownOption' });
  expect(await run('trimast package --arch mips')).toMatchObject({ ends: 'commander.invalidArgument' });
});
