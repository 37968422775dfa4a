/** Commands for single components of a local cluster. */
import type { Command } from 'commander';
import { anywhereCommand, clusterCommand, wholeNumber } from './shared.ts';

const memberHelp = 'a component by name, "leader" or "all-masters"';

export function addMemberCommands(program: Command): void {
  clusterCommand(program, 'start <member>', `start ${memberHelp}`).action(async (member: string, _, command: Command) =>
    (await import('../commands/start.ts')).start(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'stop <member>', 'stop a component').action(async (member: string, _, command: Command) =>
    (await import('../commands/stop.ts')).stop(member, command.optsWithGlobals()),
  );
  clusterCommand(
    program,
    'restart <member>',
    'restart a component; "all-masters" is a rolling restart, leader last',
  ).action(async (member: string, _, command: Command) =>
    (await import('../commands/restart.ts')).restart(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'kill <member>', 'send SIGKILL').action(async (member: string, _, command: Command) =>
    (await import('../commands/kill.ts')).kill(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'pause <member>', 'send SIGSTOP').action(async (member: string, _, command: Command) =>
    (await import('../commands/pause.ts')).pause(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'resume <member>', 'send SIGCONT').action(async (member: string, _, command: Command) =>
    (await import('../commands/pause.ts')).resume(member, command.optsWithGlobals()),
  );
  anywhereCommand(
    program,
    'logs [name] [file]',
    'print the log of a local component or a pod; without a name, of many pods',
  )
    .option('-f, --follow', 'stream new lines')
    .option('--tail <n>', 'only the last lines', wholeNumber)
    .option('--pretty', 'components: text instead of JSON')
    .option('-n, --namespace <name>', 'pods: their namespace')
    .option('-c, --container <name>', 'pods: the container')
    .option('-p, --previous', 'pods: the container before its last restart')
    .option('-l, --selector <labels>', 'many pods: by their labels')
    .option('-A, --all-namespaces', 'many pods: of all namespaces')
    .option('--since <time>', 'many pods: not older than 90s, 10m or 1h')
    .option('--grep <pattern>', 'many pods: only lines that match (RE2)')
    .option(
      '--input <file>',
      'logs test -f PIPELINE.yaml --input LINES.log: what a LogPipeline would send of these lines',
    )
    .action(async (name: string | undefined, file: string | undefined, _, command: Command) =>
      (await import('../commands/logs.ts')).logs(name, file, command.optsWithGlobals()),
    );
}
