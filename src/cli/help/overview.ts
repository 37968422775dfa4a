/** The first help page, with the commands that most people need. `trimast help --all` lists every command. */
import type { Command, Help } from 'commander';

/** The summaries are written for a new user, so they differ from the commands' own descriptions. */
export const commonCommands: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Try Trimast on this host': {
    up: 'start a local cluster',
    down: 'stop the local cluster',
  },
  'Install a cluster': {
    init: 'create a cluster with this host as its first master',
    join: 'add this host to a cluster',
    node: 'list nodes, or remove a lost worker',
    upgrade: 'restart the cluster with the installed version',
  },
  'Run applications': {
    apply: 'create or update objects from manifests',
    get: 'show objects',
    logs: 'print the logs of pods',
    kubectl: 'run kubectl against the cluster',
    addon: 'enable ingress, HTTPS certificates, Helm charts or your own manifests',
  },
  'Check the cluster': {
    status: 'show the components, the leader and current problems',
    doctor: 'check hosts, the network, certificates and backups',
    ui: 'open the dashboard',
  },
  'Protect your data': {
    backup: 'back up the cluster state ("volume backup" backs up volumes)',
    restore: 'explain which restore command to use',
  },
};

const footer = `Run "trimast help --all" for a description of every command.
Run "trimast COMMAND --help" for the options of a command.`;

/** Call this after all commands are added: a command inherits its parent's help settings when it is created. */
export function showOverviewFirst(program: Command): void {
  program.configureHelp({ ...program.configureHelp(), formatHelp: renderOverview });
}

export function showAllCommands(program: Command): void {
  const { formatHelp: _, ...standard } = program.configureHelp();
  program.configureHelp(standard);
}

function renderOverview(program: Command, help: Help): string {
  const section = (title: string, rows: readonly (readonly [string, string])[], width: number) =>
    [`${title}:`, ...rows.map(([term, text]) => help.formatItem(term, width, text, help))].join('\n');
  const nameWidth = Math.max(
    ...Object.values(commonCommands)
      .flatMap(Object.keys)
      .map(({ length }) => length),
  );
  const options = help
    .visibleOptions(program)
    .map((option) => [help.optionTerm(option), help.optionDescription(option)] as const);
  const common = new Set(Object.values(commonCommands).flatMap(Object.keys));
  // The other commands are listed by name, because scripts search this page to learn whether a version has a command.
  const others = help.visibleCommands(program).flatMap((command) => (common.has(command.name()) ? [] : command.name()));
  return `${[
    `Usage: ${help.commandUsage(program)}`,
    program.description(),
    ...Object.entries(commonCommands).map(([title, rows]) => section(title, Object.entries(rows), nameWidth)),
    `Other commands:\n${help.boxWrap(others.sort().join(' '), 76).replaceAll(/^/gm, '  ')}`,
    section('Options', options, help.longestOptionTermLength(program, help)),
    footer,
  ].join('\n\n')}\n`;
}
