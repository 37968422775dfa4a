/** Commands that run one component in the foreground. */
import type { Command } from 'commander';
import { commaSeparated, disableHelp } from './shared.ts';

export function addLongRunningCommands(program: Command): void {
  const longRunning = (name: string, description: string) =>
    program.command(name).description(description).requiredOption('--config <file>', 'JSON configuration file');
  longRunning('master', 'run one replica of the control plane')
    .option('--disable <parts>', disableHelp, commaSeparated)
    .action(async (options: { config: string; disable?: string[] }) => {
      await (await import('../master-user/enter.ts')).enterMasterUser(options.config);
      await (await import('../commands/master.ts')).master(options);
    });
  longRunning('agent', 'run a node agent').action(async (options: { config: string }) =>
    (await import('../commands/agent.ts')).agent(options),
  );
  longRunning('lb', 'run the API load balancer').action(async (options: { config: string }) =>
    (await import('../commands/lb.ts')).lb(options),
  );
}
