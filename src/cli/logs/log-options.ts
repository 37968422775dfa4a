/**
 * The options of `trimast logs`. The command has four modes, and each refuses the options that apply only to other
 * modes. Pure.
 */
import { RE2JS } from 're2js';
import { parseDurationMs } from '../../lib/duration.ts';
import type { LogsOptions } from '../commands/logs.ts';
import { usageError } from '../usage-error.ts';

type OptionName = Exclude<keyof LogsOptions, 'dir'>;

const ofPods = ['follow', 'tail', 'namespace', 'container', 'since', 'sinceTime', 'timestamps', 'grep'] as const;
const modes = {
  'a pod': [...ofPods, 'previous', 'limitBytes'],
  'many pods': [...ofPods, 'selector', 'allNamespaces'],
  'a component': ['follow', 'tail', 'pretty'],
  // In `logs test -f FILE`, -f is parsed as --follow.
  'a pipeline test': ['follow', 'input'],
} as const satisfies Record<string, readonly OptionName[]>;

/** @throws CliError for an option that does not apply to this mode */
export function checkLogOptions(mode: keyof typeof modes, options: LogsOptions): void {
  const allowed: readonly OptionName[] = modes[mode];
  const foreign = Object.values(modes)
    .flat()
    .find((name) => options[name] !== undefined && !allowed.includes(name));
  if (foreign === undefined) return;
  const flag = `--${foreign.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  const hint = mode === 'a component' ? '; for a pod of that name, use pod/NAME' : '';
  throw usageError(`${flag} does not apply to the log of ${mode}${hint}`);
}

/**
 * Builds the query of the `log` subresource, without the container.
 * @throws CliError if `--since` or `--since-time` is invalid, or both are given
 */
export function logQuery(options: LogsOptions): URLSearchParams {
  const { since, sinceTime, tail = -1, limitBytes } = options;
  if (since !== undefined && sinceTime !== undefined) throw usageError('use either --since or --since-time, not both');
  const query = new URLSearchParams();
  for (const flag of ['follow', 'previous', 'timestamps'] as const) if (options[flag]) query.set(flag, 'true');
  if (tail >= 0) query.set('tailLines', String(tail));
  if (limitBytes) query.set('limitBytes', String(limitBytes));
  if (sinceTime !== undefined) {
    if (!/^\d{4}-\d\d-\d\dT.*(Z|[+-]\d\d:\d\d)$/.test(sinceTime) || Number.isNaN(Date.parse(sinceTime)))
      throw usageError(`--since-time ${sinceTime}: expected a time such as 2026-01-02T15:04:05Z`);
    query.set('sinceTime', sinceTime);
  }
  if (since !== undefined) {
    const ms = parseDurationMs(since, { days: true });
    if (ms === undefined || ms < 0) throw usageError(`--since ${since}: expected a duration such as 90s, 10m or 1h`);
    if (ms > 0) query.set('sinceSeconds', String(Math.ceil(ms / 1000)));
  }
  return query;
}

/**
 * Returns a function that tests whether a line matches `--grep`. Without the option, every line matches.
 * @throws CliError if the pattern is invalid
 */
export function lineFilter({ grep }: LogsOptions): (line: string) => boolean {
  if (grep === undefined) return () => true;
  try {
    const pattern = RE2JS.compile(grep);
    return (line) => pattern.matcher(line).find();
  } catch (error) {
    throw usageError(`--grep ${grep}: ${(error as Error).message}`);
  }
}
