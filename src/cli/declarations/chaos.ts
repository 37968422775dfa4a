/** `trimast chaos`. */
import type { Command } from 'commander';
import { anywhereCommand, wholeNumber } from './shared.ts';

export function addChaosCommands(program: Command): void {
  const chaos = program.command('chaos').description('inject faults into a running cluster and check consistency');
  anywhereCommand(chaos, 'run', 'run clients while injecting faults, then check their history for consistency')
    .option('--duration <time>', 'length of the run, such as 90s, 10m or 1h', '60s')
    .option(
      '--faults <kinds>',
      'fault kinds (comma-separated), all or none; an unknown kind prints the valid ones (default: kill,pause,partition,loss,delay,restart)',
    )
    .option('--every <time>', 'mean time from one fault to the next', '5s')
    .option('--max-gap <time>', 'fail if no write is acknowledged for this long (default: 15s, more at a low --rate)')
    .option(
      '--max-stale <time>',
      'also fail if a watch takes longer than this to deliver an acknowledged write, such as 10s',
    )
    .option('--pod-client [image]', 'also check connections to the API from a pod; the image needs sh and nc')
    .option('--rate <n>', 'total operations per second across all clients', wholeNumber, 150)
    .option('--clients <n>', 'concurrent clients', wholeNumber, 12)
    .option(
      '--api <names>',
      'APIs that the clients use: kubernetes, etcd or both, comma-separated (default: all that are available)',
    )
    .option('--seed <n>', 'seed of the fault schedule (default: random, and printed)', wholeNumber)
    .option(
      '--report <directory>',
      'directory for report.html and report.json (default: chaos/run-SEED in the directory of a local cluster, else in the current directory)',
    )
    .action(async (_, command: Command) => (await import('../commands/chaos.ts')).chaosRun(command.optsWithGlobals()));
}
