/**
 * Parses the boolean options that gRPC calls carry as metadata. A misspelt value is an error and is never treated as
 * false.
 */
import { ApiError } from './status.ts';

/**
 * Parses a boolean option; absent means false. `dry-run` also accepts `All`, as in the REST API. @throws ApiError
 * BadRequest
 */
export function headerSwitch(name: 'dry-run' | 'force', value: string | undefined): boolean {
  if (value === undefined || /^(false|0)$/i.test(value)) return false;
  if (/^(true|1)$/i.test(value) || (name === 'dry-run' && value === 'All')) return true;
  throw new ApiError(
    'BadRequest',
    `${name}: Unsupported value: ${JSON.stringify(value)}: supported values: "true", "false"`,
  );
}

/**
 * Whether a call's metadata requests a dry run. The misspelt header names `dryrun` and `dry_run` are errors. @throws
 * ApiError BadRequest
 */
export function asksForDryRun(headers: Readonly<Record<string, unknown>>): boolean {
  for (const name of ['dryrun', 'dry_run']) {
    if (headers[name] !== undefined) throw new ApiError('BadRequest', `${name}: unknown header: use "dry-run"`);
  }
  const value = headers['dry-run'];
  return headerSwitch('dry-run', value === undefined ? undefined : String(value));
}
