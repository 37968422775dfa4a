/** Renders the command definitions as docs/reference/cli.md. Pure. */
import { type Command, Help } from 'commander';
import { fullName } from '../options/command-tree.ts';
import { describeWithAliases, usageWithoutAlias } from './aliases.ts';

const help = new Help();
const introduction = `# CLI reference

<!-- Generated from the command definitions. Regenerate with: npm run docs -->

\`trimast help --all\` lists these commands, and \`trimast COMMAND --help\` describes one. [Environment](environment.md)
explains how a command selects its cluster.`;

export function renderReference(program: Command): string {
  const groups = Map.groupBy(program.commands, (command) => command.helpGroup().replace(/:$/, '') || 'Other commands');
  const sections = [...groups].flatMap(([title, commands]) => [`## ${title}`, ...commands.flatMap(commandSection)]);
  return `${[introduction, '## Global options', ...optionTable(program), ...sections].join('\n\n')}\n`;
}

function commandSection(command: Command): string[] {
  return [
    `### ${fullName(command)}`,
    `\`${usageWithoutAlias(command)}\`: ${escapeMarkdown(describeWithAliases(command))}.`,
    ...optionTable(command),
    ...command.commands.flatMap(commandSection),
  ];
}

function optionTable(command: Command): string[] {
  const rows = command.options
    .filter((option) => !option.hidden)
    .map((option) => `| \`${option.flags}\` | ${escapeMarkdown(help.optionDescription(option))} |`);
  return rows.length === 0 ? [] : [['| Option | Description |', '| --- | --- |', ...rows].join('\n')];
}

function escapeMarkdown(text: string): string {
  return text.replace(/[|*<]/g, '\\$&');
}
