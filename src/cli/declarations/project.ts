/** Commands for developing and packaging Trimast, and `trimast version`. */
import { type Command, Option } from 'commander';
import { version } from '../commands/version.ts';

export function addProjectCommands(program: Command): void {
  const scriptCommand = (name: string, description: string) =>
    program.command(`${name} [args...]`).description(description).allowUnknownOption().passThroughOptions();
  scriptCommand('test', 'run checks and tests; narrow with --unit or --e2e, or add --full').action(
    async (args: string[]) => (await import('../commands/test.ts')).test(args),
  );
  scriptCommand('bench', 'list the benchmarks, or run one').action(async ([name, ...args]: string[]) =>
    (await import('../commands/bench.ts')).bench(name, args),
  );
  scriptCommand('sim', 'run the deterministic simulator of Raft, or with --cluster of the whole cluster')
    .helpOption(false)
    .action(async (args: string[]) => (await import('../commands/sim.ts')).sim(args));
  program
    .command('package')
    .description('build self-contained packages and a container image')
    .option('--out <directory>', 'output directory (default: packages in the repository)')
    .option('--format <list>', 'comma-separated: tar, deb, rpm, image (default: tar,deb)')
    .addOption(
      new Option('--arch <name>', 'target CPU architecture (default: that of this host)').choices(['x64', 'arm64']),
    )
    .option('--version <text>', 'package version (default: from package.json)')
    .option('--quick', 'compress less, to build faster')
    .action(async (options) => (await import('../commands/package.ts')).makePackages(options));
  program
    .command('version')
    .description('print the versions of trimast and Node.js')
    .option('--commit', 'print only the commit that trimast was built from')
    .action(version);
}
