/** The `--recover-after` option of `init` and `up`, which sets `recoverAfterMs` in the masters' configuration. */
import { InvalidArgumentError } from 'commander';
import { parseLife } from '../install/token-life.ts';

export const recoverAfterFlag = '--recover-after <time>';
export const recoverAfterHelp =
  'run "recover" automatically once all masters have been reachable for this long while too few for a quorum have data (for example 10m; default never)';

/** Parses the option's value to milliseconds. */
export function parseRecoverAfter(text: string): number {
  const ms = parseLife(text);
  if (ms === undefined) throw new InvalidArgumentError('expected a duration such as 30s, 10m or 1h.');
  return ms;
}
