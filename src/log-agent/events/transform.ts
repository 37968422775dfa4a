/** Transforms log events into the records that are sent. Pure. */
import type { LogFormat, LogPipelineSpec } from '../../api/log-pipelines/types.ts';
import type { LogRecord, LogSource } from '../record.ts';
import { type Content, compileRules } from './apply-rules.ts';
import type { JoinedEvent } from './event-joiner.ts';
import type { Fields } from './field-paths.ts';
import { type EventFormat, formatOf } from './parse-event.ts';

/** For `id`, see {@link LogRecord}. Returns undefined if a rule discards the event. */
export type Transform = (event: JoinedEvent, id: string) => LogRecord | undefined;

export interface Transformation {
  readonly lines: EventFormat['lines'];
  readonly of: (source: LogSource) => Transform;
}

const noFields = {};

/**
 * `named` is the format that the pod requests.
 *
 * @throws Error for an invalid pattern
 */
export function transformation(spec: LogPipelineSpec, named?: LogFormat): Transformation {
  const { lines, parse } = formatOf(spec.parse, named);
  const contentOf = contentReader(spec, parse);
  const of =
    (source: LogSource): Transform =>
    ({ timeNs, stream, text: written }, id) => {
      const content = contentOf(written, noFields);
      return content && { source, id, timeNs, stream, text: content.text, fields: content.fields };
    };
  return { lines, of };
}

/** `own` holds the fields that the event arrived with. Returns undefined if a rule discards the event. */
export type ReadContent = (written: string, own: Fields) => Omit<Content, 'written'> | undefined;

/**
 * Parses an event's text and applies the rules.
 *
 * @throws Error for an invalid pattern
 */
export function contentReader({ rules = [] }: LogPipelineSpec, parse: EventFormat['parse']): ReadContent {
  const applyRules = compileRules(rules);
  // With rules that drop or mask a field, a parsed line is not sent in its original form, because it would reveal that
  // field. Only its uncaptured text is sent.
  const hidesFields = rules.some(({ drop, mask }) => drop !== undefined || mask?.field !== undefined);
  return (written, own) => {
    const parsed = written === '' ? undefined : parse?.(written);
    const text = parsed && (parsed.rest === '' || hidesFields) ? parsed.rest : written;
    const fields = parsed ? merged(own, parsed.fields) : own;
    if (!applyRules) return { text, fields };
    return applyRules({ written: written === '' && own !== noFields ? JSON.stringify(own) : written, text, fields });
  };
}

/**
 * Merges both sets of fields. A key that has different values in the two gets a list of both, like a key repeated
 * within a line.
 */
function merged(own: Fields, parsed: Fields): Fields {
  if (own === noFields) return parsed;
  const entries = Object.entries(parsed).map(([name, value]) => {
    const isConflict = Object.hasOwn(own, name) && own[name] !== value;
    return [name, isConflict ? [own[name], value] : value];
  });
  return { ...own, ...Object.fromEntries(entries) };
}
