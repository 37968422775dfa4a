import { CliError } from './cli-error.ts';

/** Wrong arguments: exit code 2. */
export function usageError(message: string): CliError {
  return new CliError(message, { exitCode: 2 });
}
