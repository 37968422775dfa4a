/** Commands that start, stop, restart, kill, pause or resume components of a local cluster. */
import type { Command } from 'commander';
import { clusterCommand } from './shared.ts';

const memberHelp = 'a stopped component, or "all-masters"';

export function addMemberCommands(program: Command): void {
  clusterCommand(program, 'start <member>', `start ${memberHelp}`).action(async (member: string, _, command: Command) =>
    (await import('../commands/start.ts')).start(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'stop <member>', 'stop a component, "leader" or "all-masters" with SIGTERM').action(
    async (member: string, _, command: Command) =>
      (await import('../commands/stop.ts')).stop(member, command.optsWithGlobals()),
  );
  clusterCommand(
    program,
    'restart <member>',
    'restart a component; "all-masters" is a rolling restart, leader last',
  ).action(async (member: string, _, command: Command) =>
    (await import('../commands/restart.ts')).restart(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'kill <member>', 'kill a component, "leader" or "all-masters" with SIGKILL').action(
    async (member: string, _, command: Command) =>
      (await import('../commands/kill.ts')).kill(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'pause <member>', 'pause a component with SIGSTOP').action(
    async (member: string, _, command: Command) =>
      (await import('../commands/pause.ts')).pause(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'resume <member>', 'resume a paused component with SIGCONT').action(
    async (member: string, _, command: Command) =>
      (await import('../commands/pause.ts')).resume(member, command.optsWithGlobals()),
  );
}
