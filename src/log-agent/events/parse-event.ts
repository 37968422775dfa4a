/** From the text of an event to its fields, by the format that its pod or the pipeline names. A text that is not in that format stays text. Pure. */
import { RE2JS } from 're2js';
import type { LogFormat, LogPipelineSpec } from '../../api/log-pipelines/types.ts';
import type { Fields } from './field-paths.ts';
import { parseJsonFields } from './json-fields.ts';
import { parseLogfmt } from './logfmt.ts';
import { type LineRule, stackTraces } from './stack-traces.ts';

export interface Parsed {
  readonly fields: Fields;
  /** What the format did not match. */
  readonly rest: string;
}

/** Undefined: the text is not in this format. */
export type ParseText = (text: string) => Parsed | undefined;

export interface EventFormat {
  /** Absent: every line is an event. */
  readonly lines: LineRule | undefined;
  /** Absent: the text is all there is. */
  readonly parse: ParseText | undefined;
}

/** `named`: by the pod; it overrides the pipeline's. @throws Error when a pattern cannot be read */
export function eventFormat(spec: LogPipelineSpec['parse'], named?: LogFormat): EventFormat {
  const { format = 'text', pattern = '', firstLine } = spec ?? {};
  const chosen = named ?? format;
  const own =
    firstLine !== undefined && (named === undefined || named === format) ? startingWith(firstLine) : undefined;
  return { lines: own ?? stackTraces[chosen], parse: parserOf(chosen, pattern) };
}

function parserOf(format: LogFormat, pattern: string): ParseText | undefined {
  if (format === 'json') return parseJson;
  if (format === 'logfmt') return parseLogfmt;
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
    return { fields, rest: `${text.slice(0, matcher.start())} ${text.slice(matcher.end())}`.trim() };
  };
}

function startingWith(firstLine: string): LineRule {
  const compiled = RE2JS.compile(firstLine);
  return (line) => (compiled.matcher(line).find() ? 0 : 1);
}
