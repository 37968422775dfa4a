/** The parameters of a node log query (`/logs/?query=…`), with kubelet's names and limits. Pure. */
import { ApiError } from '../../../api/status.ts';

export type LogQuery =
  | { readonly file: string }
  | {
      readonly services: readonly string[];
      /** Arguments of journalctl. */
      readonly filters: readonly string[];
    };

const MAX_SERVICES = 4;
const MAX_TAIL_LINES = 100_000;
const MAX_PATTERN_CHARS = 1_024;
const SERVICE_NAME = /^[\w.:@-]{1,256}$/;
const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

/** Parses a log query. Returns undefined if the request has none of its parameters. @throws ApiError BadRequest */
export function parseLogQuery(params: URLSearchParams): LogQuery | undefined {
  const filters = filtersOf(params);
  if (!params.has('query') && filters.length === 0) return undefined;
  const names = params.getAll('query').filter((name) => name.trim() !== '');
  if (names.length === 0) throw invalid('query', 'must name a service or a file');
  const file = names.find((name) => name.includes('/'));
  if (file !== undefined) {
    if (names.length > 1 || filters.length > 0)
      throw invalid('query', 'a file cannot be combined with other query values or with options such as tailLines');
    return { file };
  }
  if (names.length > MAX_SERVICES) throw invalid('query', `must name at most ${MAX_SERVICES} services`);
  const wrong = names.find((name) => !SERVICE_NAME.test(name));
  if (wrong !== undefined) throw invalid('query', `"${wrong}" is not a valid service name`);
  return { services: names, filters };
}

function filtersOf(params: URLSearchParams): string[] {
  const [since, until] = [seconds(params, 'sinceTime'), seconds(params, 'untilTime')];
  if (since !== undefined && until !== undefined && since > until)
    throw invalid('untilTime', 'must not be before sinceTime');
  const pattern = params.get('pattern') || undefined;
  if (pattern !== undefined && (pattern.length > MAX_PATTERN_CHARS || pattern.includes('\0')))
    throw invalid('pattern', `must have at most ${MAX_PATTERN_CHARS} characters and no NUL character`);
  const options = [
    ['--since=@', since],
    ['--until=@', until],
    ['--lines=', integer(params, 'tailLines', 0, MAX_TAIL_LINES)],
    ['--boot=', integer(params, 'boot', -(2 ** 31), 0)],
    ['--grep=', pattern],
  ] as const;
  return options.flatMap(([option, value]) => (value === undefined ? [] : [option + value]));
}

function seconds(params: URLSearchParams, name: string): number | undefined {
  const text = params.get(name);
  if (!text) return undefined;
  const ms = RFC_3339.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(ms)) throw invalid(name, `"${text}" is not an RFC 3339 time, such as 2027-01-31T12:00:00Z`);
  return Math.max(0, Math.floor(ms / 1000));
}

function integer(params: URLSearchParams, name: string, min: number, max: number): number | undefined {
  const text = params.get(name);
  if (!text) return undefined;
  if (/^-?\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw invalid(name, `"${text}" is not an integer from ${min} to ${max}`);
}

function invalid(name: string, detail: string): ApiError {
  return new ApiError('BadRequest', `${name}: ${detail}`);
}
