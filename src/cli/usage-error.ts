import { CliError } from './cli-error.ts';

/** Returns an error for wrong arguments, with exit code 2. */
export function usageError(message: string): CliError {
  return new CliError(message, { exitCode: 2 });
}
