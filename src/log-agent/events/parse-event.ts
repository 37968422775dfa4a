/**
 * Parses an event's text into fields, in the format named by its pod or pipeline. Text that does not match the format
 * is left unparsed. Pure.
 */
import { RE2JS } from 're2js';
import type { LogFormat, LogPipelineSpec } from '../../api/log-pipelines/types.ts';
import type { Fields } from './field-paths.ts';
import { parseJsonFields } from './json-fields.ts';
import { parseLogfmt, readLogfmt } from './logfmt.ts';
import { inReleasedShape } from './released-shape.ts';
import { type LineRule, stackTraces } from './stack-traces.ts';

export interface Parsed {
  readonly fields: Fields;
  /** The text that was not captured in any field, without separators. */
  readonly rest: string;
}

/** Returns undefined if the text is not in this format. */
export type ParseText = (text: string) => Parsed | undefined;

export interface EventFormat {
  /** The rule for joining lines. If undefined, every line is an event. */
  readonly lines: LineRule | undefined;
  /** If undefined, no fields are extracted. */
  readonly parse: ParseText | undefined;
}

/**
 * `named` is the pod's format, which overrides the pipeline's.
 *
 * @throws Error for an invalid pattern
 */
export function formatOf(spec: LogPipelineSpec['parse'], named?: LogFormat): EventFormat {
  const { format = 'text', pattern = '', firstLine } = spec ?? {};
  const chosen = named ?? format;
  const own =
    firstLine !== undefined && (named === undefined || named === format) ? startingWith(firstLine) : undefined;
  return { lines: own ?? stackTraces[chosen], parse: parserOf(chosen, pattern) };
}

function parserOf(format: LogFormat, pattern: string): ParseText | undefined {
  if (format === 'json') return parseJson;
  if (format === 'logfmt') return readLogfmt;
  return format === 'regex' ? byPattern(pattern) : undefined;
}

function parseJson(text: string): Parsed | undefined {
  const fields = parseJsonFields(text);
  return fields && { fields, rest: '' };
}

function byPattern(pattern: string): ParseText {
  const compiled = RE2JS.compile(pattern);
  const names = Object.keys(compiled.namedGroups());
  return (text) => {
    const matcher = compiled.matcher(text);
    if (!matcher.find()) return undefined;
    const fields = Object.fromEntries(
      names.flatMap((name) => {
        const value = matcher.group(name);
        return value === null || value === undefined ? [] : [[name, value]];
      }),
    );
    const captured = names.map((name): Span => [matcher.start(name), matcher.end(name)]);
    return { fields, rest: uncaptured(text, [matcher.start(), matcher.end()], captured) };
  };
}

type Span = readonly [start: number, end: number];

/**
 * Returns the text outside the captured groups, without separators (parts of the match that have no letters or digits).
 * An unmatched group starts at -1.
 */
function uncaptured(text: string, [matchStart, matchEnd]: Span, captured: readonly Span[]): string {
  const pieces: string[] = [];
  let at = 0;
  const skipTo = (end: number): void => {
    const piece = text.slice(at, end).trim();
    const isSeparator = at >= matchStart && end <= matchEnd && !/[\p{L}\p{N}]/u.test(piece);
    if (piece !== '' && !isSeparator) pieces.push(piece);
  };
  for (const [start, end] of captured.toSorted((a, b) => a[0] - b[0])) {
    if (start > at) skipTo(start);
    at = Math.max(at, end);
  }
  skipTo(text.length);
  return pieces.join(' ');
}

function startingWith(firstLine: string): LineRule {
  const compiled = RE2JS.compile(firstLine);
  return (line) => (compiled.matcher(line).find() ? 0 : 1);
}

/** @deprecated Use {@link formatOf}. The results of this `parse` also have each field under its own name. */
export function eventFormat(
  spec: LogPipelineSpec['parse'],
  named?: LogFormat,
): Pick<EventFormat, 'lines'> & { readonly parse: ((text: string) => (Parsed & Fields) | undefined) | undefined } {
  const { lines, parse } = formatOf(spec, named);
  if (!parse || parse === readLogfmt) return { lines, parse: parse && parseLogfmt };
  const parseReleased = (text: string) => {
    const parsed = parse(text);
    return parsed && inReleasedShape(parsed, parsed.fields);
  };
  return { lines, parse: parseReleased };
}
