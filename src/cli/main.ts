/**
 * The entry point of `./trimast`. Exit codes: 0 success, 1 failure, 2 wrong usage. Commands that run another program,
 * such as `kubectl` and `test`, pass on its exit code.
 */
import { CommanderError } from 'commander';
import { ConfigError } from '../lib/config/config-error.ts';
import { applyRuntimeFlags } from '../lib/runtime-tuning/runtime-flags.ts';
import { CliError, describeError } from './cli-error.ts';
import { createProgram } from './program.ts';

const oldestNode = 24;

async function main(): Promise<void> {
  if (Number(process.versions.node.split('.')[0]) < oldestNode) {
    throw new CliError(
      `Node.js ${oldestNode} or newer is required, but this is ${process.version}; run the command through ./trimast`,
    );
  }
  applyRuntimeFlags(process.argv[2]);
  const program = createProgram();
  if (process.argv.length <= 2) {
    program.outputHelp();
    return;
  }
  await program.parseAsync();
}

// A reader such as `head` may close the pipe early, which is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE') process.exit(0);
  throw error;
});

try {
  await main();
} catch (error) {
  if (error instanceof CommanderError) {
    // Commander has already printed the error or the requested help.
    process.exitCode = error.exitCode === 0 ? 0 : 2;
  } else {
    const message = process.env.TRIMAST_DEBUG && error instanceof Error ? error.stack : describeError(error);
    process.stderr.write(`trimast: ${message}\n`);
    process.exitCode = error instanceof CliError ? error.exitCode : error instanceof ConfigError ? 2 : 1;
  }
}
