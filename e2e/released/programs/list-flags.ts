/**
 * Prints what the parser of a checkout accepts, one fact on each line, so that a new flag, alias or choice only adds
 * lines. This also covers the commands that no scenario can run, such as `init` and `reset`.
 */
import { join } from 'node:path';
import type { Command, Option } from 'commander';

const { createProgram } = (await import(join(process.argv[2]!, 'src/cli/program.ts'))) as { createProgram(): Command };

function optionFacts(option: Option): string[] {
  const value = option.required || option.optional ? ' VALUE' : '';
  const names = [option.short, option.long].filter((name) => name !== undefined);
  return [
    ...names.map((name) => `${name}${value}`),
    ...(option.optional ? names : []),
    ...(option.defaultValue === undefined ? [] : [`${option.long} defaults to ${JSON.stringify(option.defaultValue)}`]),
    ...(option.argChoices ?? []).map((choice) => `${option.long}=${choice}`),
  ];
}

function facts(command: Command): string[] {
  const args = command.registeredArguments;
  const least = args.filter(({ required }) => required).length;
  const most = args.some(({ variadic }) => variadic) ? 3 : args.length;
  const counts = [0, 1, 2, 3].filter((count) => count >= least && count <= most);
  const mandatory = command.options.filter((option) => option.mandatory).map(({ long }) => long);
  return [
    ...counts.map((count) => `arguments: ${count}`),
    ...command.aliases().map((alias) => `alias: ${alias}`),
    ...(mandatory.length === 0 ? ['no flag is required'] : []),
    ...command.options.flatMap(optionFacts),
  ].sort();
}

function lines(command: Command, path: string): string[] {
  const children = command.commands.toSorted((a, b) => (a.name() < b.name() ? -1 : 1));
  return [
    ...facts(command).map((fact) => `${path}: ${fact}`),
    ...children.flatMap((child) => lines(child, `${path} ${child.name()}`)),
  ];
}

console.log(JSON.stringify(['commands', lines(createProgram(), 'trimast').join('\n')]));
